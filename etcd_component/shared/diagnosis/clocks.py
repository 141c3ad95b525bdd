"""The diagnosis of clock skew between nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.shared.diagnosis.cause import DiagnosedCause
from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.shared.diagnosis.machine_readings import Clock

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from etcd_component.shared.diagnosis.readings import Readings

CLOCK_SKEW = FindingType(
    "clock-skew", Section.PROCESSES, "The node's clock is more than 5 s from those of the others."
)

_TOLERATED = 5
"""The seconds by which the clocks of two nodes may differ before a skew is reported.

The preflight also refuses a clock that is further behind than this.
"""
_OF_THE_READER = Clock()
"""The clock of the machine that collects the readings. Its offset is 0 by definition."""


def find_skew(nodes: Mapping[str, Readings]) -> Iterator[DiagnosedCause]:
    """Yield a cause for each node whose clock is skewed.

    The reference is the clock of the machine that collects the readings. A node that agrees with
    the reference is never reported. Any other node is reported if it differs from most other nodes,
    or from a node that agrees with the reference.
    """
    clocks = {
        name: seen.clock for name, seen in nodes.items() if seen.clock.read and seen.clock.asked
    }
    for name, clock in clocks.items():
        leads = {other: _lead(clock, clocks[other]) for other in clocks if other != name}
        apart = [other for other, lead in leads.items() if abs(lead) > _TOLERATED]
        is_outvoted = 2 * len(apart) > len(leads)
        is_confirmed = any(not _lead(clocks[other], _OF_THE_READER) for other in apart)
        if (is_outvoted or is_confirmed) and _lead(clock, _OF_THE_READER):
            lead = leads[apart[0]]
            side = "ahead of" if lead > 0 else "behind"
            problem = f"its clock is at least {int(abs(lead))} s {side} that of {apart[0]}"
            fix = f"synchronise the clock of {name}, for example with chrony"
            yield DiagnosedCause(CLOCK_SKEW, problem, by_hand(Action.SET_CLOCK, fix, name), name)


def _lead(first: Clock, second: Clock) -> float:
    """Return the seconds by which `first` is certainly ahead of `second`; negative if behind.

    Each clock was read at some time between the request and the answer. Only a difference beyond
    that uncertainty counts, so a slow node never looks skewed.
    """
    least = (first.read - first.answered) - (second.read - second.asked)
    most = (first.read - first.asked) - (second.read - second.answered)
    return max(least, 0) + min(most, 0)
