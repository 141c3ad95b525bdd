"""Checks for learners: etcd limits their number, and they serve no client."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, Edit, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.plan.engine import replace_option
from etcd_component.plan.types import ClusterPlan, MemberAction, StackPlan
from etcd_component.shared.members.configuration import max_learners
from etcd_component.text.words import join_words


def refuse_join_over_limit(plan: ClusterPlan) -> Iterator[Message]:
    """Refuse a new member if learners leave no room for it."""
    joining = [each.name for each in plan.joining]
    if joining and (learners := _blocking_learners(plan)):
        fix = f"promote or remove {join_words(learners)} in an update of its own first"
        yield Message.refusal(
            plan.place, _describe_excess(plan, joining, learners), by_hand(Action.OTHER, fix)
        )


def refuse_rejoin_over_limit(stack: StackPlan) -> Iterator[Message]:
    """Refuse a rejoin or a `--replace` that would remove a voter, and could not add it again."""
    replaced = replace_option.replaced_members(stack)
    for plan in stack.clusters:
        unrecorded = _find_unmanaged_learners(stack, plan)
        learners = _blocking_learners(plan, unrecorded)
        returning = [
            each.name
            for each in plan.members_to(MemberAction.KEEP)
            if (each.is_rejoin_raised or each.name in replaced) and each.name not in learners
        ]
        if returning and learners:
            yield Message.refusal(
                plan.place,
                _describe_excess(plan, returning, learners),
                _advise_promotion(plan, learners, unrecorded),
            )


def _find_unmanaged_learners(stack: StackPlan, plan: ClusterPlan) -> dict[str, int]:
    """Return the IDs, by name, of the learners that etcd lists and the state lacks.

    Skip learners that never started, which are named `member-<ID>`. Each join removes those first,
    so they block no join.
    """
    known = {*plan.previous.members, *(each.name for each in plan.unjoined_removals)}
    return {
        each.name: each.id
        for each in stack.observed.before_replacement.get(plan.cluster.name, ())
        if not each.is_voter and each.name not in {*known, f"member-{each.id:x}"}
    }


def _blocking_learners(plan: ClusterPlan, unrecorded: Iterable[str] = ()) -> list[str]:
    """Return the members that are learners during the joins, if etcd allows no further one.

    A learner that leaves still counts, because it leaves only after all joins. A lost one does not,
    because it is removed first.
    """
    previous = plan.previous
    if plan.restore:
        return []
    members = previous.members
    promoted = {instance.name for instance in plan.cluster.voters}
    lost = {each.name for each in plan.lost_removals}
    lost |= {name for name in members if previous.instance(name).is_removed_as_lost}
    recorded = (name for name in members if previous.instance(name).is_learner)
    learners = sorted({*recorded, *unrecorded} - promoted - lost)
    return learners if len(learners) >= _learner_limit(plan) else []


def _learner_limit(plan: ClusterPlan) -> int:
    return max_learners(plan.previous.etcd_config(plan.cluster.voters))


def _describe_excess(plan: ClusterPlan, joining: Sequence[str], learners: Sequence[str]) -> Coded:
    return Coded(
        "too-many-learners",
        "{joining} cannot join beside the learner {learners}: each member joins as a learner, and"
        " etcd allows {allowed} at a time",
        joining=join_words(joining),
        learners=join_words(learners),
        allowed=_learner_limit(plan),
    )


def _advise_promotion(
    plan: ClusterPlan, learners: Sequence[str], unrecorded: Mapping[str, int]
) -> Remedy:
    """Return the advice to promote a learner in the same update as the rejoin.

    A separate update for the promotion could fail, because the voter to rejoin is still broken.
    """
    declared = [name for name in learners if name in plan.members]
    if not declared and (member_id := unrecorded.get(learners[0])):
        fix = f"{learners[0]} is unmanaged: run `etcdctl member remove {member_id:x}` on a voter"
        return by_hand(Action.OTHER, fix)
    if not declared:
        again = "declare {name} again: as a voter, or with {etcd_lost:true} if its machine is gone"
        return by_hand(Action.UNDO_EDIT, Text(again, name=learners[0]))
    return Remedy(
        "set {voter} on the {host} of {name}, which makes it a voter for good in the same update;"
        " if its machine is gone, set {etcd_lost:true} there instead. If no member needs new data,"
        " take back {etcd_rejoin} or `--replace`",
        voter=Edit("etcd_learner", value=False, instance=declared[0]),
        name=declared[0],
    )
