"""The record of a cluster: what was applied to each instance, and what is under way.

Decisions outside this folder ask the record, and never name a step or read a Command. So they do
not depend on which resources an interrupted update or destroy has left.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from etcd_component.advice.terms import Terms
from etcd_component.model import Instance, resource_names, resource_types
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.state import applied as steps
from etcd_component.state import root_password, under_way
from etcd_component.state.applied import Applied
from etcd_component.state.last_update import LastUpdate


@dataclass(frozen=True, slots=True)
class ClusterRecord:
    """A cluster after the last update; of a new one, it is empty."""

    applied: Mapping[str, Applied] = field(default_factory=dict)
    """By instance, in the order of their numbers."""
    owner: str = ""
    """The ID of the stack; empty before the first update, or if it is secret."""
    has_founders: bool = False
    prunes_access: bool = False
    """Whether unmanaged users and roles are removed."""
    restored: int = 0
    """The number of the last restore that was finished or given up; 0 without one."""
    restoring: int = 0
    """The number of a later one that has reached a node; 0 without one."""
    root_generation: int = 0
    """The newest generation of root's password that etcd has or may have; 0 if none is known."""
    under_way: frozenset[Operation] = frozenset()
    terms: Terms = Terms.INVENTORY
    """How the last update declared it. Releases up to 0.3 did not record that."""

    def of(self, instance: str) -> Applied:
        """What was applied to an instance; nothing, if it is new."""
        return self.applied.get(instance) or Applied()

    def etcd_config(self, voters: Iterable[Instance]) -> str:
        """The configuration of the first of these voters that is not new; empty without one."""
        return next(filter(None, (self.of(voter.name).etcd_config for voter in voters)), "")

    @property
    def serving_restored_data(self) -> list[str]:
        """The instances that have switched to the data of an unfinished restore."""
        return [
            name for name, each in self.applied.items() if each.restore.switched > self.restored
        ]

    @property
    def situation(self) -> Situation:
        """What the state alone can tell the table. Troubles are seen on the machines."""
        irreversible = {Operation.RESTORE} if self.serving_restored_data else set()
        if self.root_generation > 1:
            irreversible.add(Operation.PASSWORD_ROTATION)
        return Situation(self.under_way, irreversible=frozenset(irreversible))


def cluster_record(previous: LastUpdate, cluster: str) -> ClusterRecord:
    """The record of a cluster, which is built once for each state that was read."""
    if cluster not in previous.records:
        previous.records[cluster] = _build(previous, cluster)
    record: ClusterRecord = previous.records[cluster]
    return record


def applied_to(previous: LastUpdate, instance: Instance) -> Applied:
    """What was applied to a declared instance."""
    return cluster_record(previous, instance.cluster).of(instance.name)


def _build(previous: LastUpdate, cluster: str) -> ClusterRecord:
    applied = {each.name: steps.read(previous, each.name) for each in previous.of_cluster(cluster)}
    restored, _ = previous.last_restore(cluster)
    # Until a restore ends, only the Commands have its number.
    claimed = (each.claim.counters.restored for each in applied.values() if each.claim)
    begun = max((*claimed, *(each.restore.begun for each in applied.values())), default=0)
    declared = previous.commands.get(resource_names.declared_access(cluster))
    has_arguments = (
        previous.output(resource_types.CLUSTER, cluster, "terms") == Terms.ARGUMENTS.value
    )
    return ClusterRecord(
        applied,
        owner=str(previous.stashed(resource_names.record(cluster, "owner")) or ""),
        has_founders=previous.is_stashed(resource_names.record(cluster, "bootstrap")),
        prunes_access=declared is not None and declared.result.remove,
        restored=restored,
        restoring=begun if begun > restored else 0,
        root_generation=root_password.reached_generation(previous, cluster),
        under_way=under_way.operations(previous, cluster, applied, is_restoring=begun > restored),
        terms=Terms.ARGUMENTS if has_arguments else Terms.INVENTORY,
    )
