"""The refusals and warnings about voters that a database server cannot reach."""

from collections.abc import Collection, Iterator, Mapping, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.database_servers import BEFORE_RESTART
from etcd_component.advice.message import Message, Rank
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.plan.delivery import reachability
from etcd_component.plan.delivery.reachability_types import (
    Obstacle,
    Reach,
    Reachability,
    RemovalCheck,
    Unchecked,
)
from etcd_component.plan.patroni import dangers, update_work
from etcd_component.plan.patroni.instructions import setting_to_accept
from etcd_component.plan.patroni.risk import Objection
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.protocol.delivery import ProbeFailure
from etcd_component.shared.values.parsing import without_port
from etcd_component.text.words import inflect, join_words, sentence

Endangered = Sequence[Reach | Unchecked]
_CHECKS_BY_HAND = {
    Obstacle.NOT_IN_HOSTS: Text("Run the check in {etcd-cluster:help members} on that server"),
    Obstacle.REAL_PROXY: "Make sure that the proxy forwards to a member that still serves then",
}


def object_to(danger: dangers.LastVoter, write_obstacle: str) -> Objection:
    """Return the objection to a step that could take the last voter away from a Patroni."""
    text = Coded(
        "step-cuts-off-patroni",
        "{step} could cut Patroni off from etcd, because {causes}",
        step=str(danger.step),
        causes=describe_all(danger.patronis),
    )
    pause = advise_on_pause(write_obstacle, is_brief=danger.step.change.is_brief)
    return Objection(text, danger.scopes, ["first " + advise_all(danger.patronis), *pause])


def objections_to_disconnect(facts: dangers.PatroniFacts) -> Iterator[Objection]:
    """Object to closing the connections of a Patroni that can open no new one to any voter."""
    skipped = dangers.scopes_with_login_faults(facts.logins)
    for each in facts.reach.reaches:
        if each.depends_on(()) and each.scope.prefix not in skipped:
            text = Coded(
                "disconnect-cuts-off-patroni",
                "closing the connections could cut Patroni off from etcd, because {causes}",
                causes=describe_all([each]),
            )
            yield Objection(text, [each.scope], ["first " + advise_all([each])])


def warnings(stack: StackPlan) -> Iterator[Message]:
    """Warn of the Patronis that no check can see, and in a preview of a failure that comes late."""
    for plan in map(stack.cluster, stack.observed.logins):
        facts, accepted = (
            update_work.gather_facts(stack, plan),
            plan.cluster.settings.accept_demotion,
        )
        for step in update_work.describe(stack, plan).ordinary:
            seen = facts.reach_at(step).excluding(accepted)
            # An update checks a removal again later, after new members have joined, and warns then.
            if stack.run.is_preview or step.change is not DepartureKind.REMOVAL:
                yield from _warn_of_late_refusal(plan, step, seen)
                yield from warn_of_unseen(plan, step, seen)


def refuse_removal(plan: ClusterPlan, check: RemovalCheck) -> Message | None:
    """Return why the voters must not leave now, or None if they may."""
    if endangered := check.seen.endangered_by(check.step):
        causes, advice = describe_all(endangered), advise_all(endangered)
        scopes = [each.scope.name for each in endangered]
    elif check.unread and check.step.going:
        causes = f"Patroni's keys could not be read ({check.doubt})"
        advice = by_hand(Action.LOOK, Text("follow {etcd-cluster:status}"))
        scopes = [each.name for each in check.unread]
    else:
        return None
    text = Coded(
        "removal-cuts-off-patroni",
        "{kept}, and nothing was deleted, because {causes}",
        kept=sentence(check.step.going, "<was|were> not removed"),
        causes=causes,
    )
    accept = setting_to_accept(sorted({*scopes}), plan.cluster.settings.accept_demotion)
    remedy = Remedy("{advice}, and run {up} again", advice=advice, up=UP)
    alternative = "to accept that Patroni loses etcd instead, set " + accept
    return Message.refusal(plan.place, text, remedy.with_alternatives(alternative))


def warn_of_unseen(plan: ClusterPlan, step: Departure, seen: Reachability) -> Iterator[Message]:
    """Warn of the Patronis that no check can see, if voters leave their endpoints for good."""
    unseen = [each for each in seen.unchecked if each.obstacle.is_lasting]
    if unseen and step.going and not step.change.is_brief:
        text = Coded(
            "reachability-unchecked",
            "it was not checked that Patroni still reaches etcd after {step}: {reasons}.",
            step=str(step),
            reasons=join("; ", dict.fromkeys(map(_describe, unseen))),
        )
        advice = join(". ", dict.fromkeys(_CHECKS_BY_HAND[each.obstacle] for each in unseen))
        yield Message.warning(plan.place, text, by_hand(Action.LOOK, advice))


def warn_of_new_voters(
    plan: ClusterPlan, failures: Mapping[str, Collection[ProbeFailure]]
) -> Iterator[Message]:
    """Warn of each server that cannot reach a new voter. `failures` is keyed by its address."""
    for address, own in failures.items():
        missed = {
            name: each
            for name, endpoint in reachability.endpoints_of_new_voters(plan).items()
            for each in own
            if each.endpoint == endpoint
        }
        if missed:
            text = Coded(
                "new-voter-unreachable",
                "{address} cannot reach {missed}, which {has} just joined",
                address=address,
                missed=describe_failures(missed),
                has=inflect("<has|have>", missed),
            )
            advice = advise_on_failures(address, [*missed.values()])
            remedy = Remedy("unless that is on purpose, {advice}", advice=advice)
            yield Message.warning(plan.place, text, remedy)


def describe_failures(failures: Mapping[str, ProbeFailure]) -> str:
    """Return the names of the voters, with each error once."""
    names_by_error: dict[str, list[str]] = {}
    for name, failure in failures.items():
        names_by_error.setdefault(failure.error, []).append(name)
    return " or ".join(f"{join_words(names)} ({error})" for error, names in names_by_error.items())


def advise_on_failures(
    server: str, failures: Collection[ProbeFailure], *, are_proxies: bool = False
) -> Remedy:
    """Return advice on how to let a server reach the endpoints that failed."""
    if unresolved := [without_port(each.endpoint) for each in failures if each.is_unresolved]:
        return by_hand(Action.OTHER, f"make {join_words(unresolved)} resolvable on {server}")
    closed = [each.endpoint for each in failures if not each.is_connected]
    if not closed:
        words = (
            "the port is open, so check the server's certificate and CAs, and the path's MTU and"
            " packet loss"
        )
        return by_hand(Action.LOOK, words)
    words = f"open {join_words(closed)} for {server} in each firewall between them"
    if are_proxies:
        # Only this server has tried the proxies, so they may be down. Advise checking that before
        # the firewall.
        words = inflect("make sure that the <proxy runs|proxies run>, and ", closed) + words
    return by_hand(Action.OPEN_PORT, words)


def _warn_of_late_refusal(
    plan: ClusterPlan, step: Departure, seen: Reachability
) -> Iterator[Message]:
    endangered = seen.endangered_by(step)
    if pending := [each for each in endangered if reachability.is_decided_later(step, each)]:
        text = Coded(
            "removal-may-cut-off-patroni",
            "the update will fail before it removes {going}, unless Patroni can reach {new} by"
            " then, because {causes}",
            going=join_words(step.going),
            new=" or ".join(step.unprobed),
            causes=describe_all(pending),
        )
        yield Message.warning(
            plan.place, text, advise_all(pending), rank=Rank.URGENT, afterwards=""
        )


def describe_all(endangered: Endangered) -> str:
    """Return why these Patronis may lose etcd, as the clauses after "because"."""
    return join(", and ", dict.fromkeys(map(_describe, endangered)))


def advise_on_pause(write_obstacle: str, *, is_brief: bool) -> Iterator[str]:
    """Yield the way out for a Patroni that would lose etcd only briefly, or why there is none.

    `write_obstacle` says why etcd takes no writes, and so no pause.
    """
    if write_obstacle:
        yield f"Patroni cannot be paused while {write_obstacle}"
    elif is_brief:
        yield (
            "Or run `patronictl pause --wait`, and `patronictl resume` afterwards. Or turn the"
            " failsafe mode on with `patronictl edit-config -s failsafe_mode=true`"
        )


def _describe(patroni: Reach | Unchecked) -> str:
    who = f"{'the primary' if patroni.is_primary else 'the replica'} of {patroni.scope.name}"
    if isinstance(patroni, Unchecked):
        return _describe_obstacle(who, patroni)
    text = f"{who} on {patroni.address} "
    if patroni.reached:
        text += f"reaches only {join_words(patroni.reached)}"
    else:
        text += "reaches no voter"
    if patroni.failures:
        text += ", and not " if patroni.reached else ", not "
        text += describe_failures(patroni.failures)
    if patroni.unlisted:
        text += f", and `use_proxies` hides {join_words(patroni.unlisted)} from it"
    return text


def _describe_obstacle(who: str, patroni: Unchecked) -> str:
    match patroni.obstacle:
        case Obstacle.SERVER_FAILS:
            return Text(
                "{address} could not be asked which voters {who} reaches ({error})",
                address=patroni.address,
                who=who,
                error=patroni.error,
            )
        case Obstacle.START_UNKNOWN:
            return (
                f"`use_proxies` binds {who} on {patroni.address} to the endpoints that it was"
                " started with, and its files have changed since"
            )
        case Obstacle.REAL_PROXY:
            return f"{who} on {patroni.address} connects through a proxy"
        case Obstacle.UNLISTED_PRIMARY | Obstacle.NOT_IN_HOSTS:
            return f"the server of {who} is not in the client's `hosts`"


def advise_on_use_proxies(servers: Sequence[str]) -> Remedy:
    """Return the advice that lets a Patroni which is bound to members learn of others."""
    words = (
        f"delete any `use_proxies` from Patroni's configuration on {join_words(servers)}, and"
        f" restart Patroni there in a pause, because a reload keeps that setting ({BEFORE_RESTART})"
    )
    return by_hand(Action.OTHER, words)


def advise_on_unlisted_primary(address: str) -> Remedy:
    """Return the ways to a primary that can be checked. `address` is the one that it advertises."""
    words = Text(
        "add {address} to the client's `hosts` and run {pulumi:up} without other edits, or move the"
        " primary to a listed server with `patronictl switchover`",
        address=address,
    )
    return by_hand(Action.OTHER, words)


def advise_all(endangered: Endangered) -> Remedy:
    """Advise once for each server, which may run several Patronis."""
    remedies, bound = [], []
    for address, patroni in {each.address: each for each in endangered}.items():
        if isinstance(patroni, Reach) and patroni.failures:
            remedies.append(advise_on_failures(address, patroni.failures.values()))
        elif isinstance(patroni, Unchecked) and patroni.obstacle is Obstacle.SERVER_FAILS:
            words = Text(
                "follow what {etcd-cluster:status} says about {address}, or wait until the key of a"
                " Patroni that is down has expired",
                address=address,
            )
            remedies.append(by_hand(Action.LOOK, words))
        elif isinstance(patroni, Unchecked) and patroni.obstacle is Obstacle.UNLISTED_PRIMARY:
            remedies.append(advise_on_unlisted_primary(address))
        else:
            bound.append(address)
    if bound:
        remedies.append(advise_on_use_proxies(bound))
    first, *others = remedies
    for other in others:
        first = Remedy("{first}; {other}", first=first, other=other)
    return first
