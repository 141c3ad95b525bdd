"""The record of the machines that missed a restore, in the state and on the nodes."""

from dataclasses import astuple

import pulumi

from etcd_component.resources.engine import ordering
from etcd_component.resources.steps.commands import persisted_value
from etcd_component.resources.steps.context import ClusterContext


def record(context: ClusterContext, opts: pulumi.ResourceOptions) -> list[pulumi.Stash]:
    """Register a Stash for each machine.

    Only a safeguard that is on may depend on them: `pulumi state delete`, which forgets a machine
    that is wiped, refuses a resource with dependents.
    """
    plan, cluster = context.plan, context.cluster
    stashes = [
        persisted_value(each.stash_name(cluster.name), [*astuple(each)], opts=opts)
        for each in plan.fencing.left_behind
    ]
    if plan.restore_number:
        stashes.append(context.remember("left-behind", "recorded", ordering.after(stashes, opts)))
    return stashes


def guard_options(context: ClusterContext) -> list[tuple[str, str]]:
    """Return the options of `guard` that make a node's fence connect to those machines."""
    machines = context.plan.fencing.left_behind
    peers = ",".join(f"{each.name}={each.peer_url}" for each in machines if each.peer_url)
    return [("--left-behind", peers)] if peers else []
