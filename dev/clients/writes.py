"""Analyse recorded writes: the longest gap, and lost keys."""

from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import NamedTuple


class Write(NamedTuple):
    """An acknowledged write."""

    key: str
    cluster: int
    """The ID in the answer."""
    time: float
    """Of the answer, on the monotonic clock."""


def longest_gap(acknowledged: Iterable[float], start: float, end: float) -> float:
    """The longest time in seconds from `start` to `end` without an acknowledged write.

    `acknowledged` are the times of acknowledgements, in any order; those outside the window do
    not count. No acknowledgement at all is a gap as long as the window.
    """
    inside = sorted(time for time in acknowledged if start <= time <= end)
    return max(later - earlier for earlier, later in pairwise([start, *inside, end]))


def lost(acknowledged: Iterable[str], stored: Iterable[str]) -> Sequence[str]:
    """The acknowledged keys that are not in `stored`, sorted. There must be none."""
    return sorted(set(acknowledged) - set(stored))
