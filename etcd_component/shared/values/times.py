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
    """Whether a date is further in the future than the difference between two clocks explains."""
    return date > now + SKEW


def agreed_time(own: float, leads: Iterable[float]) -> float:
    """Return the time by most clocks, given the seconds by which the others are ahead of ours.

    Our `own` time stands unless a majority of all clocks is far from it in one direction.
    """
    ordered = sorted([0.0, *leads])
    low, high = ordered[(len(ordered) - 1) // 2], ordered[len(ordered) // 2]
    return own + (low if low > SKEW else high if high < -SKEW else 0)


def how_old(seconds: float, word: str = "old") -> str:
    """An age as a predicate: `37 min old`, or `dated 3 d in the future` for a negative one."""
    age = described_age(seconds)
    return f"dated {age}" if int(seconds) < 0 else f"{age} {word}"


def described_age(seconds: float) -> str:
    """An age for a person, such as `37 min`, or `3 d in the future` for a negative one."""
    if int(seconds) < 0:
        return f"{described_age(-seconds)} in the future"
    for unit, length in (("d", DAY), ("h", HOUR), ("min", MINUTE)):
        if seconds >= 2 * length:
            return f"{int(seconds // length)} {unit}"
    return f"{int(seconds)} s"


def utc(taken: float) -> str:
    """A time for a person."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(taken))
