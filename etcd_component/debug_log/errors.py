"""Log lines for errors that the code ignores.

The lines omit an error's text, which may quote a secret.
"""

import contextlib
import logging
import sys
import traceback
from types import TracebackType
from typing import Final

_LOG = logging.getLogger(__name__)
_ORDINARY: Final = (FileNotFoundError, ProcessLookupError, BlockingIOError)
"""Errors that are not logged: a file or a process is absent, or a pipe is not ready.

Code that continues after one of these has expected it.
"""


def log_ignored(host: str = "") -> None:
    """Log the type and the place of the error that the calling `except` block handles.

    `host` is the machine that the failed call was for.
    """
    error = sys.exception()
    if error is None or isinstance(error, _ORDINARY) or not _LOG.isEnabledFor(logging.DEBUG):
        return
    frames = traceback.walk_tb(error.__traceback__)
    caught, *below = (f"{frame.f_globals.get('__name__')}:{line}" for frame, line in frames)
    origin = f", raised at {below[-1]}" if below else ""
    subject = f"{host}: " if host else ""
    _LOG.debug("%scontinuing after %s at %s%s", subject, type(error).__name__, caught, origin)


class ignoring(contextlib.suppress):  # noqa: N801 - used like a function, as its base is
    """A `contextlib.suppress` that logs the error."""

    def __init__(self, *kinds: type[BaseException], host: str = "") -> None:
        """Suppress errors of `kinds`. `host` is the machine that the block's calls are for."""
        super().__init__(*kinds)
        self._host = host

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> bool:
        """Return whether the error is suppressed."""
        if is_suppressed := super().__exit__(kind, error, trace):
            log_ignored(self._host)
        return is_suppressed


class expecting(contextlib.suppress):  # noqa: N801 - used like a function, as its base is
    """A `contextlib.suppress` for an error that is an ordinary answer, such as "no number".

    The error is not logged, because a reader of the log would mistake it for a fault.
    """
