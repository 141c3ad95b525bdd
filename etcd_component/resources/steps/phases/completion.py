"""The phases that wait for all other steps of an update."""

from collections.abc import Sequence
from typing import Any

import pulumi

from etcd_component.plan.patroni.types import DepartureKind
from etcd_component.resources.guards.known_members import wait_before
from etcd_component.resources.guards.last_reached_voter import guard_removal
from etcd_component.resources.steps import adoption, leader_zone, restore
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.phases.client_files import admin_credentials
from etcd_component.resources.steps.phases.credentials import IssuedCertificates
from etcd_component.resources.steps.phases.nodes import PreparedNodes
from etcd_component.resources.steps.servers import Servers


def finish_restore_and_adoption(
    context: ClusterContext, nodes: PreparedNodes, after: Sequence[pulumi.Resource]
) -> list[pulumi.Resource]:
    """Delete the data from before a restore if requested, and record a restore or an adoption.

    The deleted data cannot be recovered, so `after` must hold all other steps.
    """
    child = context.child_options
    cleaned = restore.clean_up(context.cluster, nodes.instances, after)
    recorded = restore.record(context, [*after, *cleaned], child)
    adopted = adoption.finish(context, nodes.instances, [*after, *cleaned, *recorded], child)
    return [*cleaned, *recorded, *adopted]


def transfer_leadership(
    context: ClusterContext,
    restore_steps: Sequence[pulumi.Resource],
    after: Sequence[pulumi.Resource],
) -> pulumi.Input[Sequence[pulumi.Resource]]:
    """Transfer the leadership to `etcd_leader_zone`, if set, after the steps in `after`.

    Return an Input that then resolves to those steps, without the steps in `restore_steps`.
    """
    return leader_zone.with_leader_placed(
        context, [step for step in after if step not in restore_steps]
    )


def guard_member_removals(
    context: ClusterContext,
    servers: Servers,
    certificates: IssuedCertificates,
    leader_transfer: pulumi.Input[Sequence[pulumi.Resource]],
    after: Sequence[pulumi.Resource],
) -> Any:
    """Return `leader_transfer` as a `depends_on` that also waits until members may safely leave.

    A member leaves when Pulumi deletes its resources, which happens after the last registration.
    By then, Patroni must know a member that remains, and be able to reach it.
    """
    opts = pulumi.ResourceOptions(depends_on=leader_transfer)
    opts = opts.merge(wait_before(context.plan, context.patroni, DepartureKind.LOSS, after))
    # After an unfinished destroy, `change_members` has already waited and removed the members.
    if not context.plan.unfinished_destroy:
        opts = opts.merge(wait_before(context.plan, context.patroni, DepartureKind.REMOVAL, after))
    credentials = admin_credentials(context, certificates)
    return guard_removal(context, servers, credentials, opts.depends_on)
