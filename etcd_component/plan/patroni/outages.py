"""Objections to the steps during which etcd serves no client, so that a primary would lose it."""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.database_servers import RESUME_BY_STATUS
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.plan import recovery
from etcd_component.plan.delivery import tokens
from etcd_component.plan.patroni import dangers, judge, update_work
from etcd_component.plan.patroni.instructions import Instructions, name_scopes
from etcd_component.plan.patroni.risk import RESUME, Objection
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.text.words import join_words

_FAILSAFE = "Or turn its failsafe mode on, with `patronictl edit-config -s failsafe_mode=true`"


def object_to(stack: StackPlan, plan: ClusterPlan, outage: dangers.Outage) -> Objection:
    """Return the objection to a restore, or to a restart or a move that leaves no quorum."""
    advice, scopes = Instructions(stack, plan), outage.scopes
    if not outage.voters:
        text = Coded(
            "restore-without-pause",
            "the restore stops all members, and Patroni in {scopes} demotes its primary unless it"
            " is paused",
            scopes=name_scopes(scopes),
        )
        steps = advice.how_to_pause(scopes, resume="Afterwards, " + RESUME_BY_STATUS)
        return Objection(text, scopes, steps)
    others = [] if stack.observed.patroni[plan.cluster.name].write_obstacle else [_FAILSAFE]
    return Objection(_describe(outage), scopes, advice.how_to_pause(scopes, *others))


def warn_of_cure(stack: StackPlan, plan: ClusterPlan) -> Iterator[Message]:
    """Warn if the restarts that end an alarm leave no quorum. No pause is possible by then."""
    seen = stack.observed.patroni.get(plan.cluster.name)
    if seen is None or plan.restore or not recovery.ends_alarm(stack, plan):
        return
    work = update_work.describe(stack, plan)
    stopping = tokens.stopping_voters(stack, plan, seen.down)
    with_cure = replace(
        work,
        departures=[replace(e, exempt=e.exempt.difference(stopping)) for e in work.departures],
        majority=update_work.find_moving_majority(stack, plan, stopping),
    )
    for outage in dangers.find_outages(with_cure, seen.reading):
        words = Text("the update goes on to end the alarm, so run {etcd-cluster:status} afterwards")
        advice = by_hand(Action.LOOK, words)
        yield Message.warning(plan.place, _describe(outage), advice, rank=Rank.URGENT)


def remind_of_pause(stack: StackPlan, plan: ClusterPlan) -> Iterator[Message]:
    """Say when to end a pause that carries a primary through stops without a quorum."""
    seen = stack.observed.patroni.get(plan.cluster.name)
    if seen is None or plan.restore:
        return  # The closing lines of a restore remind of the pause.
    paused = [*filter(judge.is_paused, judge.running(seen.reading))]
    if paused and dangers.stops_without_quorum(update_work.describe(stack, plan)):
        text = Coded(
            "pause-covers-outage",
            "Patroni in {scopes} must stay paused during this update, and does no failover until"
            " it is resumed.",
            scopes=name_scopes(paused),
        )
        advice = by_hand(Action.DECIDE, RESUME)
        yield Message.warning(plan.place, text, advice)


def _describe(outage: dangers.Outage) -> Coded:
    return Coded(
        "stop-without-quorum",
        "etcd has no quorum while this update stops {names}, and Patroni in {scopes} demotes its"
        " primary if that outlasts its `retry_timeout`",
        names=join_words(outage.voters),
        scopes=name_scopes(outage.scopes),
    )
