"""The objection to an update that stops a voter while Patroni can switch to a learner.

A learner serves no client. It is *hidden* if it advertises a client URL to which Patroni cannot
connect, and otherwise *visible*. An update starts no visible learner that Patroni could be stuck
on, so only those that run already count.
"""

from collections.abc import Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.patroni.dangers import VisibleLearner
from etcd_component.plan.patroni.instructions import Instructions
from etcd_component.plan.patroni.risk import Objection
from etcd_component.plan.types import ClusterPlan, MemberAction, MemberPlan, StackPlan, names_of
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.patroni import learners
from etcd_component.text.words import join_words


def object_to(stack: StackPlan, plan: ClusterPlan, danger: VisibleLearner) -> Objection:
    """Return the objection to stopping a voter while Patroni can pick a learner instead."""
    text = Coded(
        "patroni-can-pick-learner",
        "this update stops {voters} while Patroni can pick the learner {learner}. {consequence}",
        voters=join_words(danger.voters),
        learner=danger.learner.name,
        consequence=learners.CONSEQUENCE,
    )
    way = _advise(plan, danger.learner)
    ways = [way] if way else Instructions(stack, plan).how_to_pause(danger.scopes)
    return Objection(text, danger.scopes, ways)


def voters_stopping_beside(
    stack: StackPlan, plan: ClusterPlan, learner: ObservedMember, voters: Sequence[str]
) -> Sequence[str]:
    """Return the `voters` that stop before the update hides, promotes or removes a learner.

    An update has these phases:

    1. It removes the instances that never joined.
    2. It moves and replaces members, which stops them.
    3. It removes lost members, and joins and promotes members.
    4. It does the rolling restart. A learner becomes hidden when it restarts: before the voters
       with `plan.hides_learners_first`, and otherwise after them.
       An adopted learner is already hidden in phase 3, where its join restarts it.
    5. It removes the undeclared members, in any order.
    """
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


def _advise(plan: ClusterPlan, learner: ObservedMember) -> str:
    """Return how to hide or remove a learner first; empty if a half-done update prevents that."""
    if learner.name in names_of(plan.leaving):
        return f"first remove {learner.name} in an update of its own"
    if not _find_declared(plan, learner):
        return learners.advise_on_unmanaged(learner)
    if plan.previous.under_way:
        return ""
    return Text("first run {pulumi:up} without options, and without the edit that stops a voter")
