"""The refusals and warnings about voters that a database server cannot reach."""

from collections.abc import Collection, Iterator, Mapping, Sequence

from etcd_component.advice.codes import Coded
from etcd_component.advice.database_servers import BEFORE_RESTART
from etcd_component.advice.message import Rank
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text, join
from etcd_component.plan.delivery import reachability, tokens
from etcd_component.plan.delivery.reachability_types import Reach, Reachability, RemovalCheck
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.patroni.instructions import setting_to_accept
from etcd_component.plan.patroni.types import Departure
from etcd_component.plan.problem import PlanProblem
from etcd_component.plan.types import ClusterPlan, StackPlan, names_of
from etcd_component.shared.protocol.delivery import ProbeFailure
from etcd_component.text.words import inflect, join_words, sentence


def refusals(stack: StackPlan) -> Iterator[PlanProblem]:
    """Refuse `--replace` for the only voter that a primary reaches.

    Removals are normally checked just before Pulumi's deletions, at the end of the update. A
    replaced member leaves earlier, so that check would come too late.
    """
    replaced = replaced_members(stack)
    for plan, seen in _judge_probes(stack):
        if primaries := _primaries(seen.depending_on(replaced)):
            text = Coded(
                "replacement-cuts-off-primary",
                "{name} cannot leave and join again, because {causes}",
                name=primaries[0].reached[0],
                causes=_describe_all(primaries),
            )
            yield PlanProblem(plan.place, text, _advise_after_refusal(plan, primaries))


def warnings(stack: StackPlan) -> Iterator[PlanProblem]:
    """Warn of the removals, restarts and new addresses that may cut off a primary."""
    for plan, seen in _judge_probes(stack):
        removal = reachability.find_guarded_removal(stack, plan)
        # Warn only in a preview. An update checks the removal later, after new members have joined.
        if removal and stack.run.is_preview:
            yield from _warn_of_removal(plan, removal, seen)
            yield from _warn_of_unchecked(plan, removal.going, seen)
        if replaced := sorted(replaced_members(stack) & {*plan.members}):
            yield from _warn_of_unchecked(plan, replaced, seen)
        yield from _warn_of_interruptions(stack, plan, seen)


def refuse_removal(
    plan: ClusterPlan, removal: Departure, check: RemovalCheck
) -> PlanProblem | None:
    """Return why the voters must not leave now, or None if they may."""
    if not (primaries := _primaries(check.seen.depending_on(removal.going))):
        return None
    text = Coded(
        "removal-cuts-off-primary",
        "{kept}, and nothing was deleted, because {causes}",
        kept=sentence(removal.going, "<was|were> not removed"),
        causes=_describe_all(primaries),
    )
    return PlanProblem(plan.place, text, _advise_after_refusal(plan, primaries))


def warn_before_removal(
    plan: ClusterPlan, removal: Departure, check: RemovalCheck
) -> Iterator[PlanProblem]:
    """Yield the warnings for a removal that goes ahead."""
    yield from _warn_of_unchecked(plan, removal.going, check.seen, check.doubt)
    if replicas := check.seen.depending_on(removal.going):
        text = Coded(
            "removal-cuts-off-replica",
            "a replica loses etcd and can no longer take over, because {causes}",
            causes=_describe_all(replicas),
        )
        yield PlanProblem(plan.place, text, _advise_all(replicas), is_warning=True)
    for reach in _primaries(check.seen.reaches):
        # Warn even if this primary still renews its key. It may do so over a connection that was
        # opened before a firewall began to block new ones.
        if reach.failures and not reach.reached:
            text = Coded(
                "primary-reaches-no-voter",
                "the primary of {scope} may be demoted, because {address} cannot reach {missed}",
                scope=reach.scope.name,
                address=reach.address,
                missed=describe_failures(reach.failures),
            )
            yield PlanProblem(
                plan.place, text, _advise_all([reach]), is_warning=True, rank=Rank.URGENT
            )


def warn_of_new_voters(
    plan: ClusterPlan, failures: Mapping[str, Collection[ProbeFailure]]
) -> Iterator[PlanProblem]:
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
            yield PlanProblem(plan.place, text, remedy, is_warning=True)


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
    if unresolved := [each.endpoint.rpartition(":")[0] for each in failures if each.is_unresolved]:
        return by_hand(Action.OTHER, f"make {join_words(unresolved)} resolvable on {server}")
    closed = [each.endpoint for each in failures if not each.is_connected]
    if not closed:
        words = "the port is open, so check the server's certificate and CAs, and the path's MTU"
        return by_hand(Action.LOOK, words)
    words = f"open {join_words(closed)} for {server} in each firewall between them"
    if are_proxies:
        # Only this server has tried the proxies, so they may be down. Advise checking that before
        # the firewall.
        words = inflect("make sure that the <proxy runs|proxies run>, and ", closed) + words
    return by_hand(Action.OPEN_PORT, words)


def _judge_probes(stack: StackPlan) -> Iterator[tuple[ClusterPlan, Reachability]]:
    """Yield each cluster's plan, with the voters that each of its Patronis can reach.

    The servers probed the voters before the update, when they also tried Patroni's logins.
    """
    for name, view in stack.observed.logins.items():
        plan = stack.cluster(name)
        voters = reachability.endpoints_before(plan)
        seen = reachability.judge(plan, view.reading, view.reports, voters)
        yield plan, seen.without(view.down)


def _warn_of_removal(
    plan: ClusterPlan, removal: Departure, seen: Reachability
) -> Iterator[PlanProblem]:
    if primaries := _primaries(seen.depending_on(removal.going)):
        new = reachability.endpoints_of_new_voters(plan)
        text = Coded(
            "removal-may-cut-off-primary",
            "the update will fail before it removes {going}{unless}, because {causes}",
            going=join_words(removal.going),
            unless=f", unless the primary can reach {' or '.join(new)} by then" if new else "",
            causes=_describe_all(primaries),
        )
        remedy = _advise_all(primaries)
        yield PlanProblem(
            plan.place, text, remedy, is_warning=True, rank=Rank.URGENT, afterwards=""
        )


def _warn_of_interruptions(
    stack: StackPlan, plan: ClusterPlan, seen: Reachability
) -> Iterator[PlanProblem]:
    """Warn of a primary that reaches only voters that stop at the same time.

    Members restart one at a time, but all that get a new address restart together.
    """
    stopping = {*tokens.stopping_voters(stack, plan, ())} - {*names_of(plan.leaving)}
    stopping -= replaced_members(stack)
    before = reachability.endpoints_before(plan)
    moving = {
        each.name
        for each in plan.staying
        if each.name in stopping and before.get(each.name) != each.instance.endpoint
    }
    for reach in _primaries(seen.reaches):
        if reach.depends_on(moving):
            change = "new address"
        # Do not warn of a restart if Patroni stays paused: it then keeps its primary, and finds the
        # member again after the restart.
        elif any(reach.depends_on([name]) for name in stopping) and not reach.scope.stays_paused:
            change = "restart"
        else:
            continue
        text = Coded(
            "only-reached-voter-stops",
            "Patroni may demote a primary at the {change} of {names}, because {cause}",
            change=change,
            names=join_words(reach.reached),
            cause=_describe(reach),
        )
        remedy = Remedy("first {advice}", advice=_advise_all([reach]))
        yield PlanProblem(
            plan.place, text, remedy, is_warning=True, rank=Rank.URGENT, afterwards=""
        )


def _warn_of_unchecked(
    plan: ClusterPlan, going: Sequence[str], seen: Reachability, doubt: str = ""
) -> Iterator[PlanProblem]:
    if doubt:
        primary, reasons = "each primary", [f"Patroni's keys could not be read ({doubt})"]
    elif seen.unchecked:
        primary = f"the primary of {join_words(each.name for each in seen.unchecked)}"
        reasons = [
            Text("{address} could not be asked ({error})", address=address, error=error)
            for address, error in seen.errors
        ]
    else:
        return
    text = Coded(
        "reachability-unchecked",
        "it was not checked that {primary} reaches a member other than {going}: {reasons}",
        primary=primary,
        going=join_words(going),
        reasons=join("; ", reasons) or Text("its server is not in the client's `hosts`"),
    )
    advice = Text("Run the check in {etcd-cluster:help members} on that server")
    yield PlanProblem(
        plan.place, text, by_hand(Action.LOOK, advice), is_warning=True, separator=". "
    )


def _primaries(reaches: Sequence[Reach]) -> list[Reach]:
    return [each for each in reaches if each.is_primary]


def _describe(reach: Reach) -> str:
    role = "the primary" if reach.is_primary else "the replica"
    text = f"{role} of {reach.scope.name} on {reach.address} reaches only"
    text += f" {join_words(reach.reached)}"
    if reach.failures:
        text += f", and not {describe_failures(reach.failures)}"
    if reach.unlisted:
        text += f", and `use_proxies` hides {join_words(reach.unlisted)} from it"
    return text


def _describe_all(reaches: Sequence[Reach]) -> str:
    return ", and ".join(map(_describe, reaches))


def _advise(reach: Reach) -> Remedy:
    if reach.failures:
        return advise_on_failures(reach.address, reach.failures.values())
    words = (
        f"delete `use_proxies` on {reach.address}, and restart Patroni there in a pause"
        f" ({BEFORE_RESTART})"
    )
    return by_hand(Action.OTHER, words)


def _advise_all(reaches: Sequence[Reach]) -> Remedy:
    """Advise once for each server, which may run several Patronis."""
    first, *others = {each.address: _advise(each) for each in reaches}.values()
    for other in others:
        first = Remedy("{first}; {other}", first=first, other=other)
    return first


def _advise_after_refusal(plan: ClusterPlan, primaries: Sequence[Reach]) -> Remedy:
    scopes = sorted({each.scope.name for each in primaries})
    remedy = Remedy("{advice}, and run {up} again", advice=_advise_all(primaries), up=UP)
    accept = setting_to_accept(scopes, plan.cluster.settings.accept_demotion)
    return remedy.with_alternatives(
        "to accept that Patroni demotes the primary instead, set " + accept
    )
