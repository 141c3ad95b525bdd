"""Log lines for the start and the end of a call, such as a request to etcd.

The programs that run on remote machines keep no log, and importing `logging` would slow their
start. So calls are only logged if `logging` is already imported; otherwise there can be no handler.
"""

from __future__ import annotations

import contextlib
import re
import sys
import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator


class LoggedCall:
    """A call in progress. Its label must contain no input or payload."""

    def __init__(self, label: str) -> None:
        """Log the start, so that a call that hangs is visible."""
        self.outcome = "done"
        self._label, self._began = label, time.monotonic()
        self._log("started")

    def end(self, outcome: str) -> None:
        """Log the outcome and the duration."""
        self._log(f"{outcome} after {time.monotonic() - self._began:.3f} s")

    def _log(self, event: str) -> None:
        if "logging" in sys.modules:
            import logging  # Waits if another thread is still importing it.

            logging.getLogger(__name__).debug("%s: %s", without_url_secrets(self._label), event)


@contextlib.contextmanager
def logged(label: str) -> Iterator[LoggedCall]:
    """Log a block as a call, with the `outcome` that the block sets or the type of its error."""
    call = LoggedCall(label)
    try:
        yield call
    except (Exception, KeyboardInterrupt, SystemExit) as error:
        call.outcome = type(error).__name__
        raise
    finally:
        call.end(call.outcome)


def without_url_secrets(text: str) -> str:
    """Return the text without the login, the query and the fragment of any URL in it."""
    return re.sub(r"(?<=://)\S+", _host_and_path, text)


def _host_and_path(url: re.Match[str]) -> str:
    login, _, rest = url[0].rpartition("@")
    if "?" in login or "#" in login:
        return "..."  # The `@` may belong to the query, so either side may be secret.
    return rest.partition("?")[0].partition("#")[0]
