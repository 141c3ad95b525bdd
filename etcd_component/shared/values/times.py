"""Clocks, and ages and times as text."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

SKEW = 600
"""Seconds by which the clocks of two machines may differ."""
MINUTE, HOUR, DAY = 60, 3600, 86400


def is_ahead(date: float, now: float) -> bool:
    """Return whether a date is further in the future than clock skew explains."""
    return date > now + SKEW


def agreed_time(own: float, leads: Iterable[float]) -> float:
    """Return the time according to the majority of the clocks.

    `own` is this machine's time, and `leads` are the seconds by which the other clocks are ahead.
    The result is `own` unless a majority of all clocks is more than `SKEW` from it in one
    direction.
    """
    ordered = sorted([0.0, *leads])
    low, high = ordered[(len(ordered) - 1) // 2], ordered[len(ordered) // 2]
    return own + (low if low > SKEW else high if high < -SKEW else 0)


def how_old(seconds: float, word: str = "old") -> str:
    """Format an age as `37 min old`, or as `dated 3 d in the future` if it is negative."""
    age = format_age(seconds)
    return f"dated {age}" if int(seconds) < 0 else f"{age} {word}"


def format_age(seconds: float) -> str:
    """Format an age as `37 min`, or as `3 d in the future` if it is negative."""
    if int(seconds) < 0:
        return f"{format_age(-seconds)} in the future"
    for unit, length in (("d", DAY), ("h", HOUR), ("min", MINUTE)):
        if seconds >= 2 * length:
            return f"{int(seconds // length)} {unit}"
    return f"{int(seconds)} s"


def format_utc(taken: float) -> str:
    """Format seconds since 1970 as a date and time in UTC."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(taken))
