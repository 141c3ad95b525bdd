"""Which updates invalidate the auth tokens of clients, and which work is too urgent to wait.

A client whose token ends must log in again. The parameter `down` always names the voters that do
not serve. A *rollout* is the step that restarts a member to apply new files.
"""

from collections.abc import Collection

from etcd_component.model import resource_names
from etcd_component.plan.access.users import is_half_applied
from etcd_component.plan.engine.replace_option import replaced_members, replaced_resources
from etcd_component.plan.patroni.logins import edits_users, finishes_edit
from etcd_component.plan.types import ClusterPlan, MemberAction, MemberPlan, StackPlan, names_of
from etcd_component.state.records.machine import Counters


def may_end(stack: StackPlan, plan: ClusterPlan, down: Collection[str] = ()) -> bool:
    """Return whether the update may end a client's token.

    It may if a serving voter stops, a restore or an adoption runs, or a user or role changes.
    """
    voters = _disrupted_members(stack, plan) & serving_voters(stack, plan, down)
    return bool(voters or plan.restore or plan.adopting or changes_users(stack, plan))


def stopping_voters(stack: StackPlan, plan: ClusterPlan, down: Collection[str]) -> list[str]:
    """Return the serving voters that are certain to stop, except for a repair or a rejoin."""
    kept = plan.members_to(MemberAction.KEEP)
    names = {
        *names_of(kept if plan.restore else ()),
        *names_of(each for each in kept if each.restarts or each.repeats_rollout or each.is_moving),
        *names_of(plan.members_to(MemberAction.ADOPT)),
        *names_of(plan.leaving),
        *replaced_members(stack),
        *stack.observed.restart_pending,
    }
    return sorted(filter(stack.run.may_update, names & serving_voters(stack, plan, down)))


def repaired_voters(stack: StackPlan, plan: ClusterPlan, down: Collection[str]) -> list[str]:
    """Return the serving voters with a repair, which restarts one that was edited by hand."""
    names = names_of(each for each in plan.staying if _is_repaired(plan, each))
    return sorted(filter(stack.run.may_update, serving_voters(stack, plan, down) & {*names}))


def serving_voters(stack: StackPlan, plan: ClusterPlan, down: Collection[str]) -> frozenset[str]:
    """Return the members at which a client may have a token. A learner accepts no login."""
    declared = plan.members_to(MemberAction.KEEP, MemberAction.ADOPT)
    declared += [e for e in resumed_joins(plan) if e.name in stack.observed.restart_pending]
    staying = (each.name for each in declared if not (each.instance.learner or each.is_promoted))
    leaving = (
        name for name in names_of(plan.leaving) if not plan.previous.instance(name).is_learner
    )
    return frozenset({*staying, *leaving}).difference(down)


def repaired_members(stack: StackPlan, plan: ClusterPlan, down: Collection[str]) -> list[str]:
    """Return the members that serve no client, and that the update starts, rejoins or removes.

    A learner that leaves is not among them, unless it is marked as lost.
    """
    named = {
        *names_of(each for each in plan.staying if each.rejoins or _is_repaired(plan, each)),
        *_removed_members(plan).difference(leaving_learners(stack, plan)),
    }
    # A changed setting restarts a learner too, which is no repair. So count only members that are
    # down, or that the edit repairs, rejoins or removes.
    return sorted(
        (_disrupted_members(stack, plan) - serving_voters(stack, plan, down)) & {*down, *named}
    )


def leaving_learners(stack: StackPlan, plan: ClusterPlan) -> list[str]:
    """Return the learners that the update removes because they are no longer declared."""
    names = filter(stack.run.may_update, names_of(plan.leaving))
    return [name for name in names if plan.previous.instance(name).is_learner]


def can_take_back(plan: ClusterPlan) -> bool:
    """Return whether the user could revert the edit, so that no token would end.

    That is impossible during a half-done operation, whose revert ends tokens too. It is also
    impossible for the renewal of a CA and for a migration, which happen without an edit.
    """
    previous = plan.previous
    is_unasked = plan.pki.trust.renewed or previous.is_migrating
    return not (previous.under_way or is_half_applied(previous) or is_unasked)


def idle_rollouts(stack: StackPlan, plan: ClusterPlan) -> list[MemberPlan]:
    """Return the members whose rollout may run again, although they get no new files.

    Such a rollout restarts only a member whose files were edited by hand.
    """
    root, replaced = plan.access.root, {each.name for each in replaced_resources(stack)}

    def reruns(member: MemberPlan) -> bool:
        instance, applied = member.instance, plan.previous.instance(member.name)
        counters = Counters(instance.rejoin, instance.repair, plan.restore_number)
        last = applied.rollout
        return (
            not (last and last.is_current and last.counters == counters)
            or root.changes
            or not root.is_recorded
            or applied.login != instance.node.login
            or resource_names.of_step(member.name, "rollout") in replaced
        )

    kept = plan.members_to(MemberAction.KEEP)
    return [each for each in kept if not _may_restart(plan, each) and reruns(each)]


def resumed_joins(plan: ClusterPlan) -> list[MemberPlan]:
    """Return the instances that an interrupted update may have joined without recording that."""
    joining = plan.members_to(MemberAction.JOIN)
    return [each for each in joining if plan.previous.instance(each.name).etcd_config]


def _disrupted_members(stack: StackPlan, plan: ClusterPlan) -> set[str]:
    """Return the members whose etcd the update may stop or start."""
    names = {
        *names_of(each for each in plan.members_to(MemberAction.KEEP) if _may_restart(plan, each)),
        *names_of(plan.members_to(MemberAction.ADOPT)),
        *_removed_members(plan),
        *replaced_members(stack).intersection(plan.previous.instances),
        *(name for name in stack.observed.restart_pending if name in plan.members),
    }
    return {name for name in names if stack.run.may_update(name)}


def _removed_members(plan: ClusterPlan) -> set[str]:
    return {
        *names_of(plan.leaving),
        *names_of(plan.members_to(MemberAction.REMOVE_LOST)),
        *(each.name for each in plan.unjoined_removals),
    }


def _may_restart(plan: ClusterPlan, member: MemberPlan) -> bool:
    """Return whether the update may restart a member that it keeps.

    Without a recorded rollout, the state does not show which files the member has loaded, so assume
    a restart.
    """
    return (
        member.restarts
        or plan.previous.instance(member.name).rollout is None
        or member.repeats_rollout
        or member.starts_early
        or member.is_moving
        or member.rejoins
        or _is_repaired(plan, member)
    )


def _is_repaired(plan: ClusterPlan, member: MemberPlan) -> bool:
    """Return whether the member's `etcd_repair` is higher than in its last rollout.

    Compare with the rollout, because a repair is not finished until that step has restarted a
    member whose files were edited by hand.
    """
    rollout = plan.previous.instance(member.name).rollout
    return member.instance.repair > (rollout.counters.repair if rollout else 0)


def changes_users(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether the update changes any user or role, or Pulumi replaces one.

    Each change invalidates all signed tokens. With a simple token, a request that overlaps the
    change fails with `revision of auth store is old`, which also makes Patroni log in again.
    """
    return edits_users(plan) or is_half_applied(plan.previous) or _replaces_user(stack, plan)


def begins_user_change(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether `changes_users` holds for a change that no earlier update has begun."""
    return (edits_users(plan) and not finishes_edit(plan)) or _replaces_user(stack, plan)


def _replaces_user(stack: StackPlan, plan: ClusterPlan) -> bool:
    steps = f"{plan.cluster.name}-user-", f"{plan.cluster.name}-role-"
    return any(each.name.startswith(steps) for each in replaced_resources(stack))
