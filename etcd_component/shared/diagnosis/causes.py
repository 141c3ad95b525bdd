"""The rules that find the causes of faults in the readings of nodes. They perform no I/O.

The preflight, a failed step and `etcd-cluster status` all use this one list.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.shared.diagnosis import clocks, disks, network, processes

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from etcd_component.shared.diagnosis.cause import DiagnosedCause
    from etcd_component.shared.diagnosis.readings import Readings


def _per_machine(
    rule: Callable[[str, Readings], Iterable[DiagnosedCause]],
) -> Callable[[Mapping[str, Readings]], Iterable[DiagnosedCause]]:
    """Turn a rule about one machine into a rule about all machines."""
    return lambda nodes: (cause for name, seen in nodes.items() for cause in rule(name, seen))


RULES: tuple[Callable[[Mapping[str, Readings]], Iterable[DiagnosedCause]], ...] = (
    _per_machine(disks.find_failure),
    _per_machine(disks.find_full_disk),
    _per_machine(disks.find_slow_flushes),
    _per_machine(disks.find_bad_trial_write),
    _per_machine(processes.find_suspension),
    _per_machine(processes.find_file_exhaustion),
    _per_machine(processes.find_memory_exhaustion),
    _per_machine(processes.find_exit_cause),
    clocks.find_skew,
    network.find_causes,
)
"""The rules in order. A rule for a cause comes before the rules for its possible effects."""


def diagnose(nodes: Mapping[str, Readings]) -> list[DiagnosedCause]:
    """Return the causes that the readings show. `nodes` maps instances to their readings.

    The status passes all inspected nodes. The preflight and a step pass only their own node.
    """
    return [cause for rule in RULES for cause in rule(nodes)]
