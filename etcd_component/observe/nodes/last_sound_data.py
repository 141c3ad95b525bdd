"""Whether removing members would leave only voters that could not restart with their data.

A member that leaves cannot see the disks of the others, so the Pulumi program asks their nodes
beforehand.
"""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.model import Cluster
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import Login
from etcd_component.status.collect import nodes


def observe(stack: StackPlan) -> StackPlan:
    """Return the plan with the voters whose data is damaged, and the intact members that leave."""
    damaged: list[str] = []
    sound: list[str] = []
    for plan in stack.clusters:
        if plan.undeclared and not plan.restore:
            damaged += (voters := [*_damaged_voters(plan)])
            if len(voters) == len(plan.cluster.voters):
                sound += _sound_leavers(plan)
    return replace(stack, observed=replace(stack.observed, damaged_data=damaged, sound_data=sound))


def _damaged_voters(plan: ClusterPlan) -> Iterator[str]:
    """Yield the voters with damaged data, stopping at the first whose data may be intact."""
    for voter in plan.cluster.voters:
        member = plan.members[voter.name]
        # A voter that joins or rejoins counts as intact, because it gets new data before any member
        # leaves.
        if member in plan.joining or member.rejoins:
            return
        facts = _facts(plan.cluster, voter.data_dir, voter.node.login)
        if facts is None or not _is_damaged(facts):
            return
        yield voter.name


def _sound_leavers(plan: ClusterPlan) -> Iterator[str]:
    for each in (plan.previous.instance(member.name) for member in plan.undeclared):
        facts = _facts(plan.cluster, each.data_dir, each.claimed_with)
        if facts and facts.stage == "joined" and not _is_damaged(facts):
            yield each.name


def _facts(cluster: Cluster, data_dir: str, login: Login | None) -> Facts | None:
    found = nodes.inspect(cluster.name, data_dir, login, is_brief=False) if login else None
    return found if isinstance(found, Facts) else None


def _is_damaged(facts: Facts) -> bool:
    return any(each.is_of_data for each in facts.start_obstacles)
