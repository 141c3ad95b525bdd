"""Keep etcd's leader in the zone that `etcd_leader_zone` names.

Each node is told which voters are in that zone, and an update ends with a leader transfer to one of
them. That transfer is not a Command. A Command would not run again after an election, which changes
none of its inputs, and it would fail the update if its machine were down.
"""

import asyncio
from collections.abc import Iterable, Sequence

import pulumi

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text, render
from etcd_component.inventory.arguments.assumptions import PLACEHOLDER, has_placeholder
from etcd_component.model import Cluster
from etcd_component.model.zones import Zones
from etcd_component.plan.types import ClusterPlan
from etcd_component.remote_agent import calls
from etcd_component.remote_agent.calls import Agent
from etcd_component.render.leader_zone import is_due
from etcd_component.resources.engine import ordering, rerun_triggers, run
from etcd_component.resources.messages import display, node_warnings
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.instance import Instance, services
from etcd_component.shared.machine.node_services import LEADER_ZONE
from etcd_component.ssh.errors import InspectionError
from etcd_component.state import results


def configure(plan: ClusterPlan, instances: Iterable[Instance]) -> list[pulumi.Resource]:
    """Tell each node which voters its leader transfers prefer, if `etcd_leader_zone` is set."""
    zones = Zones.from_cluster(plan.cluster)
    voters = (PLACEHOLDER,) if has_placeholder(str(zones)) else plan.zones.preferred_leaders
    commands: list[pulumi.Resource] = []
    for instance in (each for each in instances if not each.steps.model.lost):
        steps, name = instance.steps, instance.steps.name(LEADER_ZONE)
        # Skip this step's deletion if the node is uninstalled too. A member that leaves still needs
        # its list of preferred leaders, and the uninstall removes that file.
        opts = steps.depending_on([instance.claimed], deleted_with=instance.claimed)
        if steps.model.is_absent or steps.model.keeps_preference:
            if steps.machine.reruns.has_command(name):
                frozen = opts.merge(pulumi.ResourceOptions(ignore_changes=["*"]))
                steps.machine.run(name, create=None, opts=frozen)
        elif is_due(plan.cluster, steps.model):
            flags = (("--voter", each) for each in voters)
            commands.append(services.register_step(steps, LEADER_ZONE, *flags, opts=opts))
    return commands


def with_leader_placed(
    context: ClusterContext, steps: Sequence[pulumi.Resource]
) -> pulumi.Input[Sequence[pulumi.Resource]]:
    """Return `steps` as an Output that resolves after them and after the leader transfer.

    Pulumi deletes resources later, so a member that leaves is not the leader by then.
    """
    cluster = context.cluster
    voters = Zones.from_cluster(cluster).preferred_leaders(
        each.name for each in cluster.voters if not each.is_absent
    )
    if not voters or not context.capabilities.changes_machines:
        return steps
    line = run.current().invoked.line
    if not line.is_whole_update:
        return steps

    async def place() -> Sequence[pulumi.Resource]:
        failed = await ordering.find_unfinished(steps).future()
        owner, logins = await context.owner.future(), await context.root.logins.future()
        if failed or not (owner and logins):
            return steps
        ran = [await rerun_triggers.has_run(step) for step in steps]
        # With a saved plan or --expect-no-changes, transfer only if a step has run. Pulumi does not
        # see the transfer, and would report that the cluster is unchanged.
        if any(ran) or not line.limits_changes:
            await _transfer_and_report(cluster, voters, owner, logins)
        return steps

    return pulumi.Output.from_input(place())


async def _transfer_and_report(
    cluster: Cluster, voters: Sequence[str], owner: str, logins: str
) -> None:
    zone = cluster.settings.leader_zone
    try:
        leader = await asyncio.to_thread(_transfer_leader, cluster, voters, owner, logins)
    except InspectionError as error:
        run.current().has_acted = True
        warning = Text(
            "cluster {name}: the leadership was not handed to zone {zone} ({reason}). {fix}",
            name=cluster.name,
            zone=zone,
            reason=str(error),
            fix=Remedy("Run {up} again when a voter there is healthy, without a plan", up=UP),
        )
        display.warn(render(warning, cluster.terms))
    else:
        if leader:
            run.current().has_acted = True
            display.summary(f"Cluster {cluster.name}: {leader} in zone {zone} took over as leader.")


def _transfer_leader(cluster: Cluster, voters: Sequence[str], owner: str, logins: str) -> str:
    """Transfer the leadership to one of `voters`, and return the new leader.

    Return an empty string if one of `voters` already leads. Raises InspectionError.
    """
    options = [word for name in voters for word in ("--voter", name)]
    agents = (Agent.from_instance(each, owner) for each in cluster.voters if each.name in voters)
    answer = calls.first_answer(agents, lambda at: at.call("place-leader", *options, stdin=logins))
    node_warnings.show(run.current(), f"{answer.agent.name}-place-leader", answer.output)
    result = results.decode(answer.output)
    return result.new_leader if result else ""
