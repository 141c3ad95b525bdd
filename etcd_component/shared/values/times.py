"""Clocks, and ages and times as text."""

from __future__ import annotations

import time

SKEW = 600
"""Seconds by which the clocks of two machines may differ."""
MINUTE, HOUR, DAY = 60, 3600, 86400


def described_age(seconds: float) -> str:
    """An age for a person, such as `37 min`."""
    for unit, length in (("d", DAY), ("h", HOUR), ("min", MINUTE)):
        if seconds >= 2 * length:
            return f"{int(seconds // length)} {unit}"
    return f"{int(seconds)} s"


def utc(taken: float) -> str:
    """A time for a person."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(taken))
