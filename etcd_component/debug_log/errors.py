"""Log lines for errors that the code continues after. An error's text may quote a secret."""

import contextlib
import logging
import sys
import traceback
from types import TracebackType

_LOG = logging.getLogger(__name__)


def log_ignored() -> None:
    """Log the type and the place of the error that the calling `except` block handles."""
    error = sys.exception()
    if error is None or not _LOG.isEnabledFor(logging.DEBUG):
        return
    frames = traceback.walk_tb(error.__traceback__)
    caught, *below = (f"{frame.f_globals.get('__name__')}:{line}" for frame, line in frames)
    origin = f", raised at {below[-1]}" if below else ""
    _LOG.debug("continuing after %s at %s%s", type(error).__name__, caught, origin)


class ignoring(contextlib.suppress):  # noqa: N801 - used like a function, as its base is
    """A `contextlib.suppress` that logs the error."""

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> bool:
        """Return whether the error is suppressed."""
        if is_suppressed := super().__exit__(kind, error, trace):
            log_ignored()
        return is_suppressed
