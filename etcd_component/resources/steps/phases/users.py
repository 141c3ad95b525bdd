"""The phases that enable authentication, and create the declared roles and users."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import pulumi

from etcd_component.resources.engine import ordering
from etcd_component.resources.steps import access, adoption
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.phases.members import ChangedMembers
from etcd_component.resources.steps.phases.nodes import PreparedNodes


@dataclass(frozen=True, slots=True)
class RolesAndUsers:
    """The resources of authentication, roles and users."""

    declared: access.DeclaredAccess
    users_exist: pulumi.Output[Any]
    """An Output that resolves after the steps that create the roles and users."""
    steps: Sequence[pulumi.Resource]
    """The steps of the phase that run a command, and the records that follow them."""


def create_user_passwords(context: ClusterContext) -> dict[str, pulumi.Output[str]]:
    """Return the users' passwords by name. They come first, because a restore sets them too."""
    return access.user_passwords(context, context.child_options)


def create_roles_and_users(
    context: ClusterContext,
    nodes: PreparedNodes,
    restore_steps: Sequence[pulumi.Resource],
    members: ChangedMembers,
    passwords: dict[str, pulumi.Output[str]],
) -> RolesAndUsers:
    """Enable authentication and create roles and users, through the first voter's node."""
    first, child = context.cluster.voters[0].name, context.child_options
    steps = nodes.instances[first].steps
    opts = child.merge(pulumi.ResourceOptions(depends_on=[*nodes.removals, *members.steps]))
    enabled = access.enable_authentication(steps, ordering.after(restore_steps, opts))
    declared = access.DeclaredAccess(steps, members.joins[first], enabled, passwords, child)
    # The last Command depends on all others, so later steps need not record each of them.
    last = declared.done[-1:]
    users_exist = pulumi.Output.all(*(command.urn for command in last))
    recorded = adoption.record_authentication(context, enabled, child)
    return RolesAndUsers(declared, users_exist, [enabled, *last, *recorded])
