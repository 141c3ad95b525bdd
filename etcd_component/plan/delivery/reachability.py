"""The voters that each Patroni depends on, decided from the probes of database servers.

A probe is a server's attempt to connect to the voters. `reachability_problems` puts these decisions
into words.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from etcd_component.plan.delivery import login_verdicts
from etcd_component.plan.delivery.reachability_types import (
    Obstacle,
    Reach,
    Reachability,
    Unchecked,
)
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.types import Departure, DepartureKind
from etcd_component.plan.types import ClusterPlan, MemberAction, names_of
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import DeliveryReport, Probe

Reports = Mapping[str, Mapping[str, DeliveryReport]]
"""The reports of servers, by client and address."""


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


def is_decided_later(step: Departure, patroni: Reach | Unchecked) -> bool:
    """Return whether a new endpoint may save a Patroni, as only the check before a removal sees."""
    is_probed_later = step.change is DepartureKind.REMOVAL and bool(step.unprobed)
    return is_probed_later and isinstance(patroni, Reach) and not patroni.uses_proxies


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
