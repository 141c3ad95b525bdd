"""The one polling loop of the tests and the development tools."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any, TypeVar

_T = TypeVar("_T")


class TimedOut(AssertionError):  # noqa: N818 - what happened
    """A condition did not hold in time. `last` is the last result, or the last tolerated error."""

    last: Any


def anything(_result: object) -> bool:
    """Accept every result, to wait only until a call stops raising."""
    return True


def eventually(
    what: str,
    observe: Callable[[], _T],
    seconds: float = 60,
    *,
    accept: Callable[[_T], object] = bool,
    tolerate: tuple[type[Exception], ...] = (),
    pause: float | None = None,
    details: Callable[[], str] = str,
) -> _T:
    """Call `observe` until its result is accepted, and return that result.

    Args:
        what: The awaited condition, for the error message.
        observe: Reads the state. It is called at least once, and is never interrupted.
        seconds: The time limit.
        accept: Judges a result. By default, any true value ends the wait.
        tolerate: The errors of `observe` that mean "not yet". Any other ends the wait at once.
        pause: Seconds between two calls. By default, as long as the last call took, from 0.1 to
            1 s, so that a costly check leaves processor time for what it waits for.
        details: Returns more text for the error message, such as a log.

    Raises:
        TimedOut: The time is over.
    """
    deadline = time.monotonic() + seconds
    while True:
        begun = time.monotonic()
        try:
            result = observe()
        except tolerate as error:
            last: object = error
        else:
            if accept(result):
                return result
            last = result
        now = time.monotonic()
        if now >= deadline:
            break
        time.sleep(min(max(now - begun, 0.1), 1) if pause is None else pause)
    cause = last if isinstance(last, Exception) else None
    seen = f"{type(cause).__name__}: {cause}" if cause else repr(last)
    timeout = TimedOut(f"waited {seconds:g} s for: {what}\nlast seen: {seen}\n{details()}".strip())
    timeout.last = last
    raise timeout from cause
