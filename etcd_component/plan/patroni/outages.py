"""Objections to the steps during which etcd serves no client, so that a primary would lose it."""

from collections.abc import Iterator, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.etcd_api.quorum import can_spare_one, quorum
from etcd_component.plan import recovery
from etcd_component.plan.delivery import tokens
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.instructions import Instructions, name_scopes
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.patroni.risk import RESUME, Objection
from etcd_component.plan.types import ClusterPlan, StackPlan, names_of
from etcd_component.shared.patroni.scope import Scope
from etcd_component.text.words import join_words

_FAILSAFE = "Or turn its failsafe mode on, with `patronictl edit-config -s failsafe_mode=true`"


def objections(
    stack: StackPlan, plan: ClusterPlan, steps: recovery.ClassifiedSteps
) -> Iterator[Objection]:
    """Object to a restore, and to a restart or a move that leaves no quorum."""
    if (seen := stack.observed.patroni.get(plan.cluster.name)) is None:
        return
    exposed = judge.harmed(Harm.LONG_GAP if plan.restore else Harm.BRIEF_GAP, seen.reading)
    advice = Instructions(stack, plan)
    if plan.restore:
        # A restore that has begun counts too, as long as the former data is still served.
        is_done = plan.restore.wanted.done_on or recovery.is_certain(plan)
        if exposed and not (is_done or seen.write_obstacle):
            text = Coded(
                "restore-without-pause",
                "the restore stops all members, and Patroni in {scopes} demotes its primary unless"
                " it is paused",
                scopes=name_scopes(exposed),
            )
            yield Objection(text, exposed, advice.how_to_pause(exposed))
        return
    if exposed and (names := _find_stops_without_quorum(stack, plan, steps.stopping)):
        others = [] if seen.write_obstacle else [_FAILSAFE]
        yield Objection(_describe(names, exposed), exposed, advice.how_to_pause(exposed, *others))


def warn_of_cure(stack: StackPlan, plan: ClusterPlan) -> Iterator[Message]:
    """Warn if the restarts that end an alarm leave no quorum. No pause is possible by then."""
    seen = stack.observed.patroni.get(plan.cluster.name)
    if seen is None or plan.restore or not recovery.ends_alarm(stack, plan):
        return
    exposed = judge.harmed(Harm.BRIEF_GAP, seen.reading)
    stopping = tokens.stopping_voters(stack, plan, seen.down)
    if exposed and (names := _find_stops_without_quorum(stack, plan, stopping)):
        words = Text("the update goes on to end the alarm, so run {etcd-cluster:status} afterwards")
        advice = by_hand(Action.LOOK, words)
        text = _describe(names, exposed)
        yield Message.warning(plan.place, text, advice, rank=Rank.URGENT)


def remind_of_pause(stack: StackPlan, plan: ClusterPlan) -> Iterator[Message]:
    """Say when to end a pause that carries a primary through stops without a quorum."""
    seen = stack.observed.patroni.get(plan.cluster.name)
    if seen is None or plan.restore:
        return  # The steps for clients after a restore include the end of the pause.
    paused = [*filter(judge.is_paused, judge.running(seen.reading))]
    if paused and _find_stops_without_quorum(stack, plan, recovery.classify(stack, plan).stopping):
        text = Coded(
            "pause-covers-outage",
            "Patroni in {scopes} must stay paused during this update, and does no failover until"
            " it is resumed.",
            scopes=name_scopes(paused),
        )
        advice = by_hand(Action.DECIDE, RESUME)
        yield Message.warning(plan.place, text, advice)


def _describe(stopping: Sequence[str], scopes: Sequence[Scope]) -> Coded:
    return Coded(
        "stop-without-quorum",
        "etcd has no quorum while this update stops {names}, and Patroni in {scopes} demotes its"
        " primary if that outlasts its `retry_timeout`",
        names=join_words(stopping),
        scopes=name_scopes(scopes),
    )


def _find_stops_without_quorum(
    stack: StackPlan, plan: ClusterPlan, stopping: Sequence[str]
) -> list[str]:
    """Return the serving voters without which the others have no quorum.

    Members move together, before any join. They restart one at a time, after the joins and before
    the removals, and the nodes refuse a restart while another voter is down.
    """
    leaving = {*names_of(plan.leaving)}
    staying = [name for name in stopping if name not in leaving | replaced_members(stack)]
    moving = [name for name in staying if name in names_of(plan.moving)]
    serving = tokens.serving_voters(stack, plan, recovery.not_serving(stack, plan))
    before = tokens.serving_voters(stack, plan, down=())
    if moving and len(serving) - len(moving) < quorum(len(before)):
        return moving
    voters = len(plan.cluster.voters) + len(leaving & before)
    return [] if can_spare_one(voters) else staying
