"""Checks that refuse an edit that is certain to demote a primary, and warn of one that may."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.plan import recovery
from etcd_component.plan.access.client_commands import ClientCommands
from etcd_component.plan.delivery import coverage, early_edits, lockouts
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.patroni import connections, judge, logins, settings, unread_keys
from etcd_component.plan.patroni.instructions import (
    Instructions,
    name_scopes,
    note_blocked_recovery,
    note_late_pause,
    setting_to_accept,
)
from etcd_component.plan.patroni.judge import Harm
from etcd_component.plan.patroni.risk import Certain, Objection, Possible, Risk
from etcd_component.plan.types import ClusterPlan, Mode, StackPlan
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.text.words import join_words

_NEXT_LINE = ".\n  "


def judges_edit(plan: ClusterPlan) -> bool:
    """Return whether the edit itself may cut Patroni off, apart from the restarts that it needs."""
    if plan.mode is Mode.CREATE:
        return False
    if recovery.is_certain(plan):
        return settings.may_matter(plan) or recovery.is_access_edit(plan)
    return (
        logins.may_change(plan)
        or lockouts.are_predicted(plan)
        or settings.may_matter(plan)
        or any(connections.risks(plan, ClientCommands()))
    )


def is_judged(stack: StackPlan, plan: ClusterPlan) -> bool:
    """Return whether these checks cover all scopes, so that general advice can be left out."""
    seen = stack.observed.patroni.get(plan.cluster.name)
    if seen is None or seen.reading.doubt or plan.may_recover_cluster:
        return False
    return 0 < len(judge.running(seen.reading)) == len(seen.reading.scopes)


def refuse_certain(stack: StackPlan) -> Iterator[Message]:
    """Refuse an edit that cuts a protected scope off, or may end a login in `hosts`."""
    for plan in stack.clusters:
        for risk, scopes in _scopes_by_risk(stack, plan).items():
            harmed = (each for each in scopes if judge.harms(_harm_of(risk), each))
            if not (exposed := judge.protected(harmed, plan.cluster.settings.accept_demotion)):
                continue
            if isinstance(risk, Certain):
                if not risk.has_begun:
                    yield _refusal(plan, Instructions(stack, plan), risk, exposed)
            elif risk.unverified:
                yield _too_early_refusal(plan, risk, exposed)


def objections_to_pending_settings(stack: StackPlan, plan: ClusterPlan) -> Iterator[Objection]:
    """Object to restarts that may load a harmful setting or release of an earlier update.

    `refuse_certain` lets such an update pass, because it may only repair a member.
    """
    seen = stack.observed.patroni.get(plan.cluster.name)
    if seen is None or not recovery.classify(stack, plan).stopping:
        return
    found: dict[Certain, list[Scope]] = defaultdict(list)
    for scope in judge.harmed(Harm.OPEN_GAP, seen.reading):
        for risk in settings.risks(plan, seen, scope):
            if isinstance(risk, Certain) and risk.has_begun:
                found[risk].append(scope)
    for risk, scopes in found.items():
        ways = [*Instructions(stack, plan).ways_around(risk, scopes), *note_late_pause(scopes)]
        yield Objection(_describe_certain(risk, scopes), scopes, ways)


def warn_of_possible(stack: StackPlan) -> Iterator[Message]:
    """Warn of each risk that is not refused, with the steps that keep or restore the primary."""
    for plan in stack.clusters:
        for risk, scopes in _scopes_by_risk(stack, plan).items():
            steps = Instructions(stack, plan)
            left = _closing_advice(plan, steps, risk, scopes)
            for text, advice in _warnings(steps, risk, scopes):
                yield replace(_warning(plan, text, advice), afterwards=left)


def warn_of_unjudged(stack: StackPlan) -> Iterator[Message]:
    """Warn where the checks may have missed a scope."""
    for plan in stack.clusters:
        seen = stack.observed.patroni.get(plan.cluster.name, PatroniView(ScopesReading()))
        if unread_keys.declared_prefixes(plan) and not judge.running(seen.reading):
            for risk in settings.election_risks(plan, seen, Scope("")):
                if not risk.has_begun:
                    text = Coded(
                        "demotion-with-default-times",
                        "with its default times, Patroni demotes its primary because {cause}",
                        cause=risk.cause,
                    )
                    yield _warning(plan, text, Text("Once it runs, {fix}", fix=risk.repair))
        if seen.reading.skipped and not seen.is_unread:
            text = Coded(
                "patroni-keys-partly-read",
                "this edit was not checked against all of Patroni's keys: {doubt}",
                doubt=seen.reading.doubt,
            )
            advice = Text(
                "A scope that {etcd-cluster:status --all-scopes} lacks may lose its primary"
            )
            yield _warning(plan, text, advice)


def _warning(plan: ClusterPlan, text: Coded, advice: str) -> Message:
    remedy = by_hand(Action.DECIDE, advice + ".")
    return Message.warning(plan.place, text + ".", remedy, rank=Rank.URGENT)


def _scopes_by_risk(stack: StackPlan, plan: ClusterPlan) -> dict[Risk, list[Scope]]:
    seen, commands = (
        stack.observed.patroni.get(plan.cluster.name),
        ClientCommands.from_plan(stack, plan),
    )
    found: dict[Risk, list[Scope]] = defaultdict(list)
    if seen and (in_use := judge.in_use(seen.reading)):
        is_recovery = recovery.recovers_cluster(stack, plan)
        common = {
            each: [*connections.risks(plan, commands, is_delivered=each, is_recovery=is_recovery)]
            for each in (False, True)
        }
        servers = early_edits.Evidence(stack, plan)
        edits_logins = recovery.is_access_edit(plan) if is_recovery else True
        users = None
        if edits_logins and logins.may_change(plan):
            users = logins.Logins(plan, seen, commands, servers)
        for scope in in_use:
            of_users = users.risks(scope) if users else ()
            of_connections = common[bool(coverage.delivering_clients(plan, scope.prefix))]
            for risk in (*settings.risks(plan, seen, scope), *of_users, *of_connections):
                if scope.servers or _harm_of(risk) is Harm.LOSS:
                    found[risk].append(scope)
    return found


def _harm_of(risk: Risk) -> Harm:
    ends_hosted_login = risk.locked_out if isinstance(risk, Certain) else risk.unverified
    return Harm.LOSS if ends_hosted_login else Harm.OPEN_GAP


def _refusal(
    plan: ClusterPlan, steps: Instructions, risk: Certain, scopes: Sequence[Scope]
) -> Message:
    lines = steps.ways_around(risk, scopes)
    if not risk.locked_out:
        lines += note_late_pause(scopes)
    return _refusal_with_ways(plan, scopes, _describe_certain(risk, scopes), lines)


def _too_early_refusal(plan: ClusterPlan, risk: Possible, scopes: Sequence[Scope]) -> Message:
    way = Text("Take back this edit, run {pulumi:up} until it names no server, and repeat the edit")
    lines = [
        "these may still use that login:\n  " + join(_NEXT_LINE, risk.unverified),
        way,
    ]
    text = Coded(
        "demotion-not-ruled-out",
        "{demotes} if {condition}",
        demotes=_describe_demotion(scopes),
        condition=risk.condition,
    )
    return _refusal_with_ways(plan, scopes, text, lines)


def _refusal_with_ways(
    plan: ClusterPlan, scopes: Sequence[Scope], text: Coded, ways: Sequence[str]
) -> Message:
    """Return a refusal that names `ways` around the demotion, and how to accept it."""
    accept = setting_to_accept(
        (each.name for each in scopes), plan.cluster.settings.accept_demotion
    )
    last = Coded("accept-demotion", "To accept the demotion, set {setting}", setting=accept)
    is_paused = any(map(judge.is_paused, scopes))
    in_pause = ["A pause only defers the harm to the resume"] if is_paused else []
    lines = [*ways, *note_blocked_recovery(plan), *in_pause, last]
    return Message.refusal(plan.place, text, by_hand(Action.DECIDE, join(_NEXT_LINE, lines)))


def _warnings(
    steps: Instructions, risk: Risk, scopes: Sequence[Scope]
) -> Iterator[tuple[Coded, str]]:
    if isinstance(risk, Possible):
        text = Coded(
            "demotion-possible",
            "{demotes} if {condition}",
            demotes=_describe_demotion(scopes),
            condition=risk.condition,
        )
        unverified = ("This may be locked out: " + each for each in risk.unverified)
        yield text, join(_NEXT_LINE, [*unverified, *steps.how_to_rule_out(risk, scopes)])
        return
    who = [f"Patroni is locked out on {join_words(risk.locked_out)}"] if risk.locked_out else []
    if paused := [each for each in scopes if judge.is_paused(each)]:
        text = Coded(
            "demotion-after-pause",
            "{demotes} if the pause ends too early, because {cause}",
            demotes=_describe_demotion(paused),
            cause=risk.cause,
        )
        yield text, join(_NEXT_LINE, [*who, *steps.steps_in_pause(risk, paused)])
    if others := [each for each in scopes if not judge.is_paused(each)]:
        yield (
            _describe_certain(risk, others),
            join(_NEXT_LINE, [*who, *steps.steps_without_pause(risk, others)]),
        )


def _describe_certain(risk: Certain, scopes: Sequence[Scope]) -> Coded:
    return Coded(
        "demotion-certain",
        "{demotes}, because {cause}",
        demotes=_describe_demotion(scopes),
        cause=risk.cause,
    )


def _closing_advice(
    plan: ClusterPlan, steps: Instructions, risk: Risk, scopes: Sequence[Scope]
) -> str | None:
    if isinstance(risk, Certain) or risk.afterwards is None:
        return None
    left = join(_NEXT_LINE, steps.remaining_steps(risk, scopes))
    return left and f"{plan.place}: Patroni in " + name_scopes(scopes) + ": " + left + "."


def _describe_demotion(scopes: Sequence[Scope]) -> str:
    return "Patroni demotes its primary in " + name_scopes(scopes)
