"""The record of the machines that missed a restore, in the state and on the nodes."""

from dataclasses import astuple

import pulumi

from etcd_component.resources.engine import ordering
from etcd_component.resources.steps.commands import persist_value
from etcd_component.resources.steps.context import ClusterContext


def record(context: ClusterContext, opts: pulumi.ResourceOptions) -> None:
    """Register a Stash for each machine that missed a restore.

    Nothing except a protected `Safeguard` may depend on these Stashes. The user forgets a wiped
    machine with `pulumi state delete`, which refuses a resource that has dependents.
    """
    plan, cluster = context.plan, context.cluster
    stashes = [
        persist_value(each.stash_name(cluster.name), [*astuple(each)], opts=opts)
        for each in plan.fencing.left_behind
    ]
    if plan.restore_number:
        context.remember("left-behind", "recorded", ordering.after(stashes, opts))


def guard_options(context: ClusterContext) -> list[tuple[str, str]]:
    """Return the options of the step `guard` that name the machines which missed a restore.

    The fence, a service that stops a member which has missed a restore, connects to those machines
    from each node.
    """
    machines = context.plan.fencing.left_behind
    peers = ",".join(f"{each.name}={each.peer_url}" for each in machines if each.peer_url)
    return [("--left-behind", peers)] if peers else []
