"""Deciding whether the step that joins another learner has failed.

That step keeps raising a counter on the voters: `WORKING` while it runs, and `FAILED` for a moment
after its failure. Only a rise that this run sees is a signal, so the counts that an earlier update
has left mean nothing. Times are those of this run's clock, so clocks may differ.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from etcd_component.etcd_api.members import Member

    Counts = Mapping[tuple[str, str], int]
    """The counts on one voter, by sender and signal."""

WORKING, FAILED = "working", "failed"
_PATIENCE = {FAILED: 3.0, WORKING: 30.0}
"""Seconds after its last signal until a step counts as failed.

After `FAILED`, another step may have waited for the node's lock, and try again. A step that ends
without that signal was killed or cut off.
"""
_OUTAGE = 10.0
"""Seconds without a reading that restart the patience, as signals may have been lost too."""


def sender_at(peer_url: str) -> str:
    """Return the name of an instance's counters. A learner has no name until it has started."""
    return re.sub(r"[^\w.]+", "-", peer_url)


class Signals:
    """The last signal that this run has seen from each sender."""

    def __init__(self) -> None:
        """Start without observations."""
        self._counts: dict[str, Counts] = {}
        self._last: dict[str, tuple[str, float]] = {}
        self._noted = 0.0

    def start_from(self, voter: str, counts: Counts) -> None:
        """Keep a voter's counts for comparison, if they are its first. Any thread may call this."""
        self._counts.setdefault(voter, counts)

    def note(self, voter: str, counts: Counts, now: float) -> None:
        """Note the counters that have risen since the voter's previous counts."""
        if now - self._noted > _OUTAGE:
            self._last = {sender: (signal, now) for sender, (signal, _) in self._last.items()}
        self._noted = now
        before, self._counts[voter] = self._counts.get(voter, counts), counts
        # If both counters of a sender have risen, the failure counts until its next signal.
        for signal in (WORKING, FAILED):
            for (sender, kind), count in counts.items():
                if kind == signal and count > before.get((sender, kind), 0):
                    self._last[sender] = (signal, now)

    def has_heard_from(self, learners: Iterable[Member]) -> bool:
        """Return whether a step has worked on one of the learners during this run."""
        return any(self._last_of(each) for each in learners)

    def find_failed(self, learners: Iterable[Member], now: float) -> Member | None:
        """Return a learner whose step has failed during this run; None if there is none."""
        for learner in learners:
            if (last := self._last_of(learner)) and now - last[1] >= _PATIENCE[last[0]]:
                return learner
        return None

    def _last_of(self, learner: Member) -> tuple[str, float] | None:
        return self._last.get(sender_at(learner.peer_url))
