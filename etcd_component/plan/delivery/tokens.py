"""Which updates end the tokens of clients, and which of them must not be held up for that."""

from collections.abc import Collection

from etcd_component.advice.clients import PATRONI
from etcd_component.model import Client
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.types import ClusterPlan, MemberAction, Mode, StackPlan, names_of


def patroni_clients(plan: ClusterPlan) -> list[Client]:
    """Return the clients of Patroni that have `hosts`."""
    return [each for each in plan.delivery.clients if each.kind == PATRONI]


def concerned(stack: StackPlan) -> list[ClusterPlan]:
    """Return the clusters whose update may make a Patroni in `hosts` log in again."""
    return [
        plan
        for plan in stack.clusters
        if plan.mode is not Mode.CREATE
        and patroni_clients(plan)
        and stack.run.may_update(plan.cluster.name)
        and (is_rescue(plan) or is_recovery(plan) or may_end(stack, plan, untargeted(stack, plan)))
    ]


def untargeted(stack: StackPlan, plan: ClusterPlan) -> set[str]:
    """Return the instances that `--target` leaves out."""
    return {name for name in plan.previous.instances if not stack.run.may_update(name)}


def may_end(stack: StackPlan, plan: ClusterPlan, besides: Collection[str] = ()) -> bool:
    """Tell whether tokens may end on a member other than those in `besides`."""
    stopping = {*_restarting(plan), *names_of(plan.leaving), *_replaced(stack, plan)}
    return bool(stopping.difference(besides) or plan.adopting) or _ends_signed_tokens(plan)


def is_rescue(plan: ClusterPlan) -> bool:
    """Tell whether the update brings back a whole cluster, so that it waits for no server."""
    return bool(
        plan.restore or plan.abandoned_restore or plan.unfinished_destroy or plan.pki.expired_ca
    )


def is_recovery(plan: ClusterPlan, down: Collection[str] = ()) -> bool:
    """Tell whether the update may bring back a member, or removes one that is lost or `down`."""
    treated = {*_restarting(plan), *names_of(plan.leaving)}.intersection(down)
    return bool(treated or plan.rejoining or plan.members_to(MemberAction.REMOVE_LOST))


def _replaced(stack: StackPlan, plan: ClusterPlan) -> set[str]:
    return replaced_members(stack).intersection(plan.previous.instances)


def _restarting(plan: ClusterPlan) -> list[str]:
    """Include a repair, which restarts a member whose files were edited by hand."""
    return [
        each.name
        for each in plan.members_to(MemberAction.KEEP)
        if each.restarts
        or each.repeats_rollout
        or each.starts_early
        or each.is_moving
        or (
            (rollout := plan.previous.of(each.name).rollout)
            and rollout.counters.repair < each.instance.repair
        )
    ]


def _ends_signed_tokens(plan: ClusterPlan) -> bool:
    """Each change of any user or role ends all signed tokens."""
    access = plan.access
    return plan.cluster.settings.auth_token == "jwt" and bool(  # noqa: S105 - the name of a kind
        access.has_changes
        or access.password_changes
        or access.root.changes
        or plan.delivery.hold.users
    )
