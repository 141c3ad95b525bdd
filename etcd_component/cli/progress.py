"""A line on standard error that says what a command is waiting for."""

import contextlib
import sys
import threading
import time
from collections.abc import Iterator
from typing import Final

from etcd_component.cli import terminal

_TERMINAL_SECONDS: Final = 0.25
_LOG_SECONDS: Final = 30.0


class Progress:
    """What a command is doing."""

    def __init__(self, activity: str) -> None:
        """Start the clock. `activity` is shown while there is no detail."""
        self._activity, self._detail, self._began = activity, "", time.monotonic()
        self._since = self._began

    def update(self, detail: str, *, since: float | None = None) -> None:
        """Show `detail` instead of the activity; an empty text shows the activity again.

        The seconds count from the monotonic time `since`, by default from the activity's start.
        """
        self._detail, self._since = detail, self._began if since is None else since

    @property
    def line(self) -> str:
        """The seconds so far, and the text."""
        return f"[{time.monotonic() - self._since:.0f} s] {self._detail or self._activity}"


@contextlib.contextmanager
def show(activity: str, *, in_logs: bool = False) -> Iterator[Progress]:
    """Keep a progress line up to date on a terminal, and erase it at the end.

    Without a terminal, print the line twice a minute, but only with `in_logs`: scripts and cron
    treat output on standard error as a failure.
    """
    progress, ended = Progress(activity), threading.Event()
    is_terminal = sys.stderr.isatty() and not terminal.is_dumb()

    def repeat() -> None:
        with contextlib.suppress(OSError):
            if is_terminal:
                terminal.transient(progress.line)
                while not ended.wait(_TERMINAL_SECONDS):
                    terminal.transient(progress.line)
                terminal.transient("")
            while in_logs and not ended.wait(_LOG_SECONDS):
                terminal.say(progress.line)

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield progress
    finally:
        ended.set()
        thread.join()
