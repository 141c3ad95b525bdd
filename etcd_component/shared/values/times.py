"""Clocks, and ages and times as text."""

from __future__ import annotations

import time

SKEW = 600
"""Seconds by which the clocks of two machines may differ."""
MINUTE, HOUR, DAY = 60, 3600, 86400


def is_ahead(date: float, now: float) -> bool:
    """Whether a date is further in the future than the difference between two clocks explains."""
    return date > now + SKEW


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
