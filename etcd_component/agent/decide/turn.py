"""The cluster-wide lock (the turn) that a run of the agent needs to stop or pause a member.

A flag is a run's request for the lock, which each voter keeps in its memory (`etcd/flags.py`). A
run raises its flag on the voters, and then reads all flags there. It holds the turn if a majority
of the voters show its flag, and none shows another flag. Two majorities share a voter, on which the
later of two runs sees the flag of the earlier run. So at most one run holds the turn.

The holder keeps renewing its flag. A flag that stays unchanged for `EXPIRY` seconds belongs to a
run that was killed or cut off. Each run measures that by its own clock, so clocks may differ.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping

EXPIRY = 20.0
"""Seconds after which others ignore a flag that is not renewed. All releases must agree on it."""
VALIDITY = 15.0
"""Seconds for which the holder relies on a renewal.

That leaves the rest of `EXPIRY` for its member to stop before another run can take the turn.
"""


class Flag(NamedTuple):
    """The flag of one holder on one voter: two counters, which begin at 0 when the voter starts."""

    switches: int = 0
    renewals: int = 0

    @property
    def is_raised(self) -> bool:
        """Whether the holder has the turn, or asks for it."""
        return self.switches % 2 == 1


class FlagsReading(NamedTuple):
    """The flags on one voter. Times are those of the reader's monotonic clock."""

    url: str
    flags: Mapping[str, Flag]
    """The flags by holder."""
    asked: float
    answered: float

    def shows(self, holder: str) -> bool:
        """Return whether the holder's flag is raised."""
        return self.flags.get(holder, Flag()).is_raised


class Rivals:
    """The raised flags of other holders, and for how long this run has seen each one unchanged."""

    def __init__(self, own: str) -> None:
        """Start without observations. `own` is this run's holder, whose flag is ignored."""
        self._own = own
        self._seen: dict[str, dict[tuple[str, Flag], float]] = {}

    def find_active(self, reading: FlagsReading) -> list[str]:
        """Note a reading, and return the other holders whose flags are raised and not expired."""
        before = self._seen.get(reading.url, {})
        seen = self._seen[reading.url] = {
            (holder, flag): before.get((holder, flag), reading.answered)
            for holder, flag in reading.flags.items()
            if flag.is_raised and holder != self._own
        }
        return [holder for (holder, _), since in seen.items() if reading.asked - since < EXPIRY]
