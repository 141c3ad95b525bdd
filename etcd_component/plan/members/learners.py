"""Checks for learners: etcd limits their number, and they serve no client."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from etcd_component.advice.clients import PATRONI
from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Rank
from etcd_component.advice.remedy import Action, Edit, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.model.words import join_words
from etcd_component.plan.delivery import login_verdicts, tokens
from etcd_component.plan.engine import replace_option
from etcd_component.plan.engine.review_scope import other_clusters
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni import demotions
from etcd_component.plan.patroni.instructions import Instructions
from etcd_component.plan.patroni.risk import Certain
from etcd_component.plan.problem import Problem
from etcd_component.plan.types import ClusterPlan, MemberAction, StackPlan
from etcd_component.shared.members.configuration import max_learners
from etcd_component.shared.patroni.scope import Scope

_SWITCH = Certain(
    cause="a learner refuses the login of a Patroni that switches to it",
    repair="check `patronictl list`. If Patroni is cut off, restart it",
    safe_way="promote or remove each learner in an update of its own, or make it unreachable"
    " from the database servers",
)
"""What follows once Patroni has switched to a learner."""
_REPEAT_PATRONICTL = 'If patronictl fails with "rpc not supported for learner", run it again'
"""Each run picks a member at random, and fails at a learner before it changes anything."""


def no_room_to_join(plan: ClusterPlan) -> Iterator[Problem]:
    """Refuse a new member if learners leave no room for it."""
    joining = [each.name for each in plan.joining]
    if joining and (learners := _blocking(plan)):
        fix = f"promote or remove {join_words(learners)} in an update of its own first"
        yield Problem(plan.place, _too_many(plan, joining, learners), by_hand(Action.OTHER, fix))


def no_room_to_return(stack: StackPlan) -> Iterator[Problem]:
    """Refuse a rejoin or a `--replace` that would remove a voter, and could not add it again."""
    replaced = replace_option.replaced_members(stack)
    for plan in stack.clusters:
        unrecorded = _unrecorded(stack, plan)
        learners = _blocking(plan, unrecorded)
        returning = [
            each.name
            for each in plan.members_to(MemberAction.KEEP)
            if (each.is_rejoin_raised or each.name in replaced) and each.name not in learners
        ]
        if returning and learners:
            yield Problem(
                plan.place,
                _too_many(plan, returning, learners),
                _promotion(plan, learners, unrecorded),
            )


def reached_by_primary(stack: StackPlan) -> Iterator[Problem]:
    """Refuse to stop a voter while the server of a primary is seen to reach a lasting learner."""
    for name, seen in stack.observed.logins.items():
        plan = stack.cluster(name)
        reached, voters = _reached(plan, seen), tokens.stopping(stack, plan, seen.down)
        scopes = demotions.unprotected(plan, _SWITCH, [scope for scope, _ in reached])
        if voters and scopes and not _must_go_on(stack, plan, seen):
            learners = {each for scope, names in reached if scope in scopes for each in names}
            text = Coded(
                "voter-stops-beside-learner",
                "this update stops {voters}, and Patroni may then demote its primary in {scopes}:"
                " that server reaches {learners}, and {cause}",
                voters=join_words(voters),
                scopes=join_words(each.name for each in scopes),
                learners=join_words(sorted(learners)),
                cause=_SWITCH.cause,
            )
            ways = [*Instructions(stack, plan).ways_around(_SWITCH, scopes), _REPEAT_PATRONICTL]
            yield demotions.refused(plan, scopes, text, [*ways, *other_clusters(stack, plan)])


def _reached(plan: ClusterPlan, seen: LoginsView) -> list[tuple[Scope, tuple[str, ...]]]:
    """Return the scopes whose primary reaches learners, each with the names of those learners."""
    return [
        (each.scope, each.trial.login.reached_learners)
        for each in login_verdicts.judged(seen, *login_verdicts.prefixes(plan))
        if each.member.name == each.scope.leader
        and each.trial
        and each.trial.login.reached_learners
    ]


def _must_go_on(stack: StackPlan, plan: ClusterPlan, seen: LoginsView) -> bool:
    """Tell whether the update ends an alarm, repairs a member, or promotes or removes a learner."""
    promotes = any(each.is_promoted for each in plan.staying)
    return bool(seen.is_cure or promotes or tokens.repairs(stack, plan, seen.down))


def under_patroni(plan: ClusterPlan) -> Iterator[Problem]:
    """Warn of a lasting learner. Patroni finds it in the member list, and does not skip it."""
    learners = [each.name for each in plan.present if each.instance.learner]
    if plan.restarting:  # Members leave after the restarts.
        learners += [each.name for each in plan.leaving if plan.previous.of(each.name).is_learner]
    if learners and any(each.kind == PATRONI for each in plan.cluster.settings.clients):
        text = Coded(
            "learner-under-patroni",
            "when a voter stops, Patroni may switch to a learner ({learners}), which refuses its"
            " login, and the primary is then demoted",
            learners=join_words(learners),
        )
        yield Problem(
            plan.place,
            text,
            by_hand(Action.DECIDE, _SWITCH.safe_way),
            is_warning=True,
            rank=Rank.URGENT,
        )


def _unrecorded(stack: StackPlan, plan: ClusterPlan) -> dict[str, int]:
    """Return the IDs, by name, of the learners that etcd lists and the state lacks.

    A learner that never started is named after its ID, and each join removes it first.
    """
    known = {*plan.previous.members, *(each.name for each in plan.unjoined_removals)}
    return {
        each.name: each.id
        for each in stack.observed.before_replacement.get(plan.cluster.name, ())
        if not each.is_voter and each.name not in {*known, f"member-{each.id:x}"}
    }


def _blocking(plan: ClusterPlan, unrecorded: Iterable[str] = ()) -> list[str]:
    """Return the members that are learners during the joins, if etcd allows no further one.

    Those that leave do so only when all others have joined, but lost ones are removed before.
    """
    previous = plan.previous
    if plan.restore:
        return []
    members = previous.members
    promoted = {instance.name for instance in plan.cluster.voters}
    lost = {each.name for each in plan.lost_removals}
    lost |= {name for name in members if previous.of(name).is_removed_as_lost}
    recorded = (name for name in members if previous.of(name).is_learner)
    learners = sorted({*recorded, *unrecorded} - promoted - lost)
    return learners if len(learners) >= _allowed(plan) else []


def _allowed(plan: ClusterPlan) -> int:
    return max_learners(plan.previous.etcd_config(plan.cluster.voters))


def _too_many(plan: ClusterPlan, joining: Sequence[str], learners: Sequence[str]) -> Coded:
    return Coded(
        "too-many-learners",
        "{joining} cannot join beside the learner {learners}: each member joins as a learner, and"
        " etcd allows {allowed} at a time",
        joining=join_words(joining),
        learners=join_words(learners),
        allowed=_allowed(plan),
    )


def _promotion(plan: ClusterPlan, learners: Sequence[str], unrecorded: Mapping[str, int]) -> Remedy:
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
