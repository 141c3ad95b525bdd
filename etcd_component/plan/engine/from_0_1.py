"""The refusal of removals in the first update after a migration from release 0.1.

Pulumi deletes a resource by running the script that the state has for it. A converted state has no
such scripts until its first update has finished, so a removal could not run on the machines.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.model import Monitor, resource_names
from etcd_component.plan.engine import review_scope
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord
from etcd_component.text.words import join_words


def migrating_clusters(previous: StackRecord) -> list[str]:
    """Return the clusters that were converted, and whose first update has not finished."""
    return [name for name, each in previous.clusters.items() if each.is_migrating]


def refuse_early_removal(plan: StackPlan) -> Iterator[Message]:
    """Refuse any removal during a migration.

    A missing monitor counts as removed only if this configuration describes the whole stack.
    Otherwise another part of the Pulumi program may still declare the monitor.
    """
    previous, monitor = review_scope.records_under_review(plan), plan.configuration.monitor
    declared = {each.cluster.name: each for each in plan.clusters}
    names = migrating_clusters(previous)
    removed = [
        each
        for name in names
        for each in _find_removals(previous.cluster(name), declared.get(name))
    ]
    if names and plan.run.whole_stack:
        removed += [(each, Operation.DESTROY) for each in _removed_monitors(previous, monitor)]
    decisions = [(what, table.decide_during(Operation.MIGRATION, asked)) for what, asked in removed]
    if refused := [(what, decision) for what, decision in decisions if decision.is_refused]:
        _, first = refused[0]
        yield Message.refusal(
            "the first update after the migration from release 0.1",
            Coded(
                "removal-during-migration",
                "it cannot remove {names}",
                names=join_words([what for what, _ in refused]),
            ),
            first.append_rule(first.remedy),
        )


def _find_removals(
    previous: ClusterRecord, plan: ClusterPlan | None
) -> Iterator[tuple[str, Operation]]:
    if plan is None:
        yield f"cluster {previous.name}", Operation.DESTROY
        return
    for instance in previous.installed:
        if instance.name not in plan.members:
            yield instance.name, Operation.SHRINK
    for each in sorted(map(str, plan.access.dropped)):
        yield each, Operation.REMOVE_ACCESS


def _removed_monitors(previous: StackRecord, monitor: Monitor | None) -> Iterator[str]:
    current = resource_names.monitor_on(monitor.node.address) if monitor else ""
    for owner, recorded in previous.monitor.claimed.items():
        if owner != current and not recorded.lost:
            yield f"the monitor on {resource_names.address_of_monitor(owner)}"
