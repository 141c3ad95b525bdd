"""The warning for an update that stops a voter while Patroni can switch to a learner.

A learner serves no client. It is *hidden* if it advertises a client URL to which Patroni cannot
connect, and otherwise *visible*. An update starts no visible learner that Patroni could be stuck
on, so only those that run already count.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Rank
from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.plan.delivery import tokens
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.patroni import demotions
from etcd_component.plan.problem import PlanProblem
from etcd_component.plan.types import ClusterPlan, MemberAction, MemberPlan, StackPlan, names_of
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni import learners
from etcd_component.text.words import join_words


def needs_member_list(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether to read etcd's member list, to look for learners.

    The list is read together with Patroni's keys. A preview spends that time only if the stack has
    a Patroni or a learner.
    """
    has_learner = any(each.instance.learner for each in plan.present) or any(
        plan.previous.instance(name).is_learner for name in plan.previous.members
    )
    is_worthwhile = not stack.run.is_preview or demotions.declares_patroni(plan) or has_learner
    return is_worthwhile and bool(_find_stopping_voters(stack, plan))


def warn_before_voter_stops(stack: StackPlan) -> Iterator[PlanProblem]:
    """Warn of each learner that Patroni can still pick when the update stops a voter."""
    for plan in stack.clusters:
        seen = stack.observed.patroni.get(plan.cluster.name)
        if seen is None or not (seen.reading.scopes or demotions.declares_patroni(plan)):
            continue
        for learner in filter(learners.can_be_picked, seen.learners):
            if voters := _find_voters_stopping_beside(stack, plan, learner):
                yield _build_warning(plan, learner, voters)


def _build_warning(plan: ClusterPlan, learner: ObservedMember, voters: list[str]) -> PlanProblem:
    text = Coded(
        "patroni-can-pick-learner",
        "this update stops {voters} while Patroni can pick the learner {learner}. {consequence}",
        voters=join_words(voters),
        learner=learner.name,
        consequence=learners.CONSEQUENCE,
    )
    lasting = _advise_if_lasting(plan, learner)
    return PlanProblem(
        plan.place,
        text,
        lasting or by_hand(Action.DECIDE, _advise_on_order(plan, learner)),
        is_warning=True,
        rank=Rank.URGENT,
        afterwards=None if lasting else "",
    )


def _find_stopping_voters(stack: StackPlan, plan: ClusterPlan) -> list[str]:
    """Return the serving voters that the update stops; none if it recovers the whole cluster."""
    return [] if tokens.recovers_cluster(plan) else tokens.stopping_voters(stack, plan, down=())


def _find_voters_stopping_beside(
    stack: StackPlan, plan: ClusterPlan, learner: ObservedMember
) -> list[str]:
    """Return the voters that stop before the update hides, promotes or removes a learner.

    An update has these phases:

    1. It removes the instances that never joined.
    2. It moves and replaces members, which stops them.
    3. It removes lost members, and joins and promotes members.
    4. It does the rolling restart. A learner becomes hidden when it restarts: before the voters
       with `plan.hides_learners_first`, and otherwise after them.
       An adopted learner is already hidden in phase 3, where its join restarts it.
    5. It removes the undeclared members, in any order.
    """
    voters = _find_stopping_voters(stack, plan)
    assert learner.listed
    if learner.listed.is_at(each.peer_url for each in plan.unjoined_removals):
        return []  # The learner is removed in phase 1, before any voter stops.
    member = _find_declared(plan, learner)
    if member is None or member.action is MemberAction.SKIP:
        return voters  # The learner stays visible, or leaves only in phase 5.
    if not stack.run.may_update(member.name):
        return voters  # This run excludes the learner's steps, so the learner stays visible.
    if member.instance.learner and not member.instance.lost:
        if not member.is_hidden:
            return voters  # The update postpones the hiding, or downgrades the learner to 3.5.
        if member.action is not MemberAction.ADOPT and not plan.hides_learners_first:
            # The learner is hidden at the end of phase 4, so omit only the voters of phase 5.
            return [name for name in voters if name not in names_of(plan.leaving)]
    # The learner is removed, promoted or hidden before the voters restart in phase 4, so only the
    # voters of phase 2 count.
    early = {*names_of(plan.moving), *replaced_members(stack)}
    return [name for name in voters if name in early]


def _find_declared(plan: ClusterPlan, learner: ObservedMember) -> MemberPlan | None:
    """Return the plan of the instance that a learner belongs to, or None if it is undeclared.

    Match by peer URL or by name, because an adopted learner may have another name, and a moving
    learner another URL.
    """
    assert learner.listed
    for member in plan.members_to(*{*MemberAction} - {MemberAction.IGNORE_LOST}):
        if learner.listed.is_at([member.instance.peer_url]) or learner.name == member.name:
            return member
    return None


def _advise_if_lasting(plan: ClusterPlan, learner: ObservedMember) -> Remedy | None:
    """Return the advice for an unmanaged learner, which no update hides; None for any other."""
    if _find_declared(plan, learner) or learner.name in names_of(plan.leaving):
        return None
    return learners.advise_on_unmanaged(learner)


def _advise_on_order(plan: ClusterPlan, learner: ObservedMember) -> str:
    """Return the advice for a learner that the update hides, promotes or removes too late."""
    if learner.name in names_of(plan.leaving):
        return f"first remove {learner.name} in an update of its own"
    if not plan.hides_learners_first:
        return "this update must not wait for the learner, so pause Patroni if etcd takes writes"
    return Text("first run {pulumi:up} without options, and without the edit that stops a voter")
