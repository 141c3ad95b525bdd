"""The voters that each Patroni depends on, decided from the probes of database servers.

A probe is a server's attempt to connect to the voters. `reachability_problems` puts these decisions
into words.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from etcd_component.plan import recovery
from etcd_component.plan.delivery import login_verdicts
from etcd_component.plan.delivery.reachability_types import (
    Interruption,
    Obstacle,
    Reach,
    Reachability,
    Unchecked,
)
from etcd_component.plan.engine.replace_option import replaced_members
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.departures import VoterHistory
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.types import ClusterPlan, MemberAction, StackPlan, names_of
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import DeliveryReport, Probe

Reports = Mapping[str, Mapping[str, DeliveryReport]]
"""The reports of servers, by client and address."""


def find_guarded_removal(stack: StackPlan, plan: ClusterPlan) -> Departure | None:
    """Return the removal of voters that must be checked from Patroni's `hosts` first, or None."""
    if plan.unfinished_destroy:
        return None  # The members then leave in a step, before the check could run.
    if recovery.only_recovers_cluster(stack, plan) or not login_verdicts.patroni_clients(plan):
        return None
    removals = (each for each in plan.departures if each.change is DepartureKind.REMOVAL)
    return next((each for each in removals if any(map(stack.run.may_update, each.going))), None)


def endpoints_before(plan: ClusterPlan) -> dict[str, str]:
    """Return the endpoint of each voter before the update, by name. An adoption keeps them."""
    records = map(plan.previous.instance, (*names_of(plan.staying), *names_of(plan.leaving)))
    adopted = (each.instance for each in plan.members_to(MemberAction.ADOPT))
    return {
        each.name: each.client_url.partition("://")[2]
        for each in records
        if each.client_url and not each.is_learner
    } | {each.name: each.endpoint for each in adopted if not each.learner}


def endpoints_before_removal(plan: ClusterPlan, removal: Departure) -> dict[str, str]:
    """Return the endpoint of each voter after the update's steps, including those that leave."""
    staying = {each.name: each.endpoint for each in plan.cluster.voters}
    leaving = {name: each for name, each in endpoints_before(plan).items() if name in removal.going}
    return staying | leaving


def endpoints_of_new_voters(plan: ClusterPlan) -> dict[str, str]:
    """Return the endpoints of the voters that join or are promoted. Adopted ones are not new."""
    if plan.adopting:
        return {}
    new = (*plan.joining, *(each for each in plan.staying if each.is_promoted))
    return {each.name: each.instance.endpoint for each in new if not each.instance.learner}


def find_interruptions(
    stack: StackPlan, plan: ClusterPlan, steps: recovery.ClassifiedSteps
) -> Iterator[tuple[Interruption, Reachability]]:
    """Yield the ordinary steps that take voters away, each with what Patroni reaches by then.

    Members restart one at a time, but all that get a new address restart together. The servers have
    probed the voters before the update, so nothing is known about a new endpoint.
    """
    view, before = (
        stack.observed.logins.get(plan.cluster.name, LoginsView()),
        endpoints_before(plan),
    )
    seen = from_probes(view, before).without(view.down)
    stopping = {*steps.stopping}
    staying = [each for name, each in plan.members.items() if name in stopping & {*before}]
    replaced = replaced_members(stack) & {*names_of(staying)}
    moving = tuple(each.name for each in staying if before[each.name] != each.instance.endpoint)
    for name in sorted(replaced):
        yield Interruption(DepartureKind.REPLACEMENT, (name,)), seen
    if moving:
        yield Interruption(DepartureKind.NEW_ENDPOINT, moving), seen
    # A restore stops all members at once, which only a pause covers. `outages` asks for that.
    for name in () if plan.restore else names_of(staying):
        if name not in {*replaced, *moving}:
            yield Interruption(DepartureKind.RESTART, (name,)), seen.after_arrival(moving)
    if leaving := tuple(name for name in names_of(plan.leaving) if name in stopping):
        arriving = _arriving_before_removal(stack, plan)
        yield Interruption(DepartureKind.REMOVAL, leaving, arriving), seen.after_arrival(arriving)


def _arriving_before_removal(stack: StackPlan, plan: ClusterPlan) -> tuple[str, ...]:
    """Return the voters whose new endpoints the check before the removal will probe."""
    if (removal := find_guarded_removal(stack, plan)) is None:
        return ()
    new = {*removal.arriving, *endpoints_of_new_voters(plan)}
    return tuple(name for name in removal.others if name in new)


def removal_step(removal: Departure, down: Collection[str]) -> Interruption:
    """Return the removal of the leaving voters that serve. Removing another one is a recovery."""
    return Interruption(removal.change, tuple(name for name in removal.going if name not in down))


def is_decided_later(step: Interruption, patroni: Reach | Unchecked) -> bool:
    """Return whether a new endpoint may save a Patroni, as only the check before a removal sees."""
    return bool(step.arriving) and isinstance(patroni, Reach) and not patroni.uses_proxies


def assume_primaries(reading: ScopesReading, earlier: ScopesReading) -> ScopesReading:
    """Give each scope a leading member, even if its primary's keys are briefly missing.

    The leader key and the member key expire with one lease, but a primary keeps running in a pause
    or in the failsafe mode. If the scope shows no primary, take the one from the `earlier` reading.
    """
    scopes = (_assume_primary(each, earlier.scope(each.prefix)) for each in reading.scopes)
    return replace(reading, scopes=tuple(scopes))


def _assume_primary(scope: Scope, earlier: Scope | None) -> Scope:
    earlier = earlier or Scope(scope.prefix)
    name = scope.primary or earlier.primary
    members = {each.name: each for each in scope.servers}
    if name and name not in members:
        members[name] = next((each for each in earlier.servers if each.name == name), Server(name))
    return replace(scope, leader=name, servers=tuple(members.values()))


def from_probes(view: LoginsView, voters: Mapping[str, str]) -> Reachability:
    """Return which of the `voters` each Patroni can reach, according to its server's probes.

    `voters` maps names to endpoints.
    """
    reading = assume_primaries(view.reading, ScopesReading())
    members = login_verdicts.members_below(reading, *view.prefixes.values())
    found: list[Reach | Unchecked] = []
    for key, (scope, member) in members.items():
        if probed := next(_find_probes(key, member, view.reports), None):
            found.append(_judge_probe(scope, member, *probed, voters))
        elif silent := login_verdicts.silent_servers(scope, member, view):
            found += (Unchecked(scope, member.name, Obstacle.SERVER_FAILS, *e) for e in silent)
        elif address := login_verdicts.unlisted_address(scope, member, view):
            found.append(Unchecked(scope, member.name, Obstacle.UNLISTED_PRIMARY, address))
        else:
            found.append(Unchecked(scope, member.name, Obstacle.NOT_IN_HOSTS))
    return Reachability(
        [each for each in found if isinstance(each, Reach)],
        [each for each in found if isinstance(each, Unchecked)],
    )


def has_real_proxy(probe: Probe, voters: Collection[str]) -> bool:
    """Return whether Patroni is bound to proxies, and not to the endpoints of these `voters`.

    An endpoint that fails beside that of a voter is taken for a former member's.
    """
    tried = {*probe.reached, *(each.endpoint for each in probe.failures)}
    return probe.uses_proxies and (tried.isdisjoint(voters) or not {*probe.reached} <= {*voters})


def _judge_probe(
    scope: Scope, member: Server, address: str, probe: Probe, voters: Mapping[str, str]
) -> Reach | Unchecked:
    is_primary = member.name == scope.leader
    if has_real_proxy(probe, voters.values()):
        return Unchecked(scope, member.name, Obstacle.REAL_PROXY, address)
    if probe.is_assumed:
        return Unchecked(scope, member.name, Obstacle.START_UNKNOWN, address)
    failed = {each.endpoint: each for each in probe.failures}
    reached = tuple(name for name, each in voters.items() if each in probe.reached)
    failures = {name: failed[each] for name, each in voters.items() if each in failed}
    untried = tuple(name for name in voters if name not in {*reached, *failures})
    unlisted = untried if probe.uses_proxies else ()
    return Reach(scope, is_primary, address, reached, failures, unlisted, probe.uses_proxies)


def find_departures(stack: StackPlan, plan: ClusterPlan) -> list[Departure]:
    """Return the departures of an update: those of its edit, of `--replace`, and behind firewalls.

    The servers are probed again for a removal, after the joins, so their probes add none here.
    """
    found, history = [*plan.departures], VoterHistory.of_update(plan)
    nodes = {each.name: each.node for each in plan.leaving}
    nodes |= {each.name: each.node for each in plan.cluster.present}
    voters = {name: nodes.get(name) for name in endpoints_before(plan)}
    steps = recovery.classify(stack, plan)
    for step, seen in find_interruptions(stack, plan, steps):
        departure = history.departure(step.change, step.voters, voters)
        if step.change is DepartureKind.REPLACEMENT and history.may_need_wait(departure):
            # The restarts of a cure come after all joins, and so after a replacement.
            departure = replace(departure, delays_recovery=steps.is_cure)
            found.append(departure)
        if step.change is not DepartureKind.REMOVAL:
            found += behind_firewalls(
                departure, seen.excluding(plan.cluster.settings.accept_demotion)
            )
    return found


def behind_firewalls(departure: Departure, seen: Reachability) -> Iterator[Departure]:
    """Yield a departure as seen by each Patroni that it may harm, and that misses some voters.

    Such a Patroni must know one of the voters that it reaches, even if a founder stays.
    """
    for reach in seen.reaches:
        fallbacks = reach.fallbacks(departure.going)
        usable = {name: node for name, node in departure.others.items() if name in fallbacks}
        harm = departure.change.harm
        if usable and judge.harms_member(harm, reach.scope, is_primary=reach.is_primary):
            yield replace(departure, others=usable, firewalled=reach.scope)


def _find_probes(key: str, member: Server, reports: Reports) -> Iterator[tuple[str, Probe]]:
    """Yield the probes that apply to a Patroni, each with its server's address, the best first."""
    servers = _by_address(reports)
    running = {
        address
        for address, report in servers
        if any(each.is_running and each.member_key == key for each in report.programs)
    }
    # A Patroni in a container is not found among a server's programs, so fall back to the addresses
    # that its member key advertises.
    own = running or {*member.hosts}
    probes = [(address, each) for address, r in servers if address in own for each in r.probes]
    yield from ((address, each) for address, each in probes if each.member == key)
    yield from ((address, each) for address, each in probes if not each.uses_proxies)


def _by_address(reports: Reports) -> list[tuple[str, DeliveryReport]]:
    return [pair for of_client in reports.values() for pair in of_client.items()]
