"""The voters that each Patroni depends on, decided from the probes of database servers.

A probe is a server's attempt to connect to the voters. `reachability_problems` puts these decisions
into words.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from etcd_component.plan.delivery import login_verdicts, tokens
from etcd_component.plan.delivery.reachability_types import Reach, Reachability, RemovalCheck
from etcd_component.plan.patroni import known_members
from etcd_component.plan.patroni.types import Departure, DepartureKind, Wait
from etcd_component.plan.types import ClusterPlan, StackPlan, names_of
from etcd_component.shared.patroni.acceptance import is_accepted
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import DeliveryReport, Probe

Reports = Mapping[str, Mapping[str, DeliveryReport]]
"""The reports of servers, by client and address."""


def find_guarded_removal(stack: StackPlan, plan: ClusterPlan) -> Departure | None:
    """Return the removal of voters that must be checked from Patroni's `hosts` first, or None."""
    if tokens.recovers_cluster(plan) or not login_verdicts.patroni_clients(plan):
        return None
    removals = (each for each in plan.departures if each.change is DepartureKind.REMOVAL)
    return next((each for each in removals if any(map(stack.run.may_update, each.going))), None)


def endpoints_before(plan: ClusterPlan) -> dict[str, str]:
    """Return the endpoint of each voter before the update, by name."""
    records = map(plan.previous.instance, (*names_of(plan.staying), *names_of(plan.leaving)))
    return {
        each.name: each.client_url.partition("://")[2]
        for each in records
        if each.client_url and not each.is_learner
    }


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


def assume_primaries(reading: ScopesReading, earlier: ScopesReading) -> ScopesReading:
    """Give each scope a leading member, even if its primary's keys are briefly missing.

    The leader key and the member key expire with one lease, but a primary keeps running in a pause
    or in the failsafe mode. If the scope shows no primary, take the one from the `earlier` reading.
    """
    scopes = (_assume_primary(each, earlier.scope(each.prefix)) for each in reading.scopes)
    return replace(reading, scopes=tuple(scopes))


def _assume_primary(scope: Scope, earlier: Scope | None) -> Scope:
    earlier = earlier or Scope(scope.prefix)
    name = _find_primary(scope) or _find_primary(earlier)
    members = {each.name: each for each in scope.servers}
    if name and name not in members:
        members[name] = next((each for each in earlier.servers if each.name == name), Server(name))
    return replace(scope, leader=name, servers=tuple(members.values()))


def _find_primary(scope: Scope) -> str:
    return scope.leader or next((each.name for each in scope.servers if each.is_primary), "")


def judge(
    plan: ClusterPlan, reading: ScopesReading, reports: Reports, voters: Mapping[str, str]
) -> Reachability:
    """Return which of the `voters` each Patroni can reach, according to its server's probes.

    `voters` maps names to endpoints.
    """
    prefixes = [each.permission.key for each in login_verdicts.patroni_clients(plan)]
    reading = assume_primaries(reading, ScopesReading())
    reaches, unchecked = [], []
    for key, (scope, member) in login_verdicts.members_below(reading, *prefixes).items():
        if is_accepted(scope.prefix, plan.cluster.settings.accept_demotion):
            continue
        is_primary = member.name == scope.leader
        address, probe = next(_find_probes(key, member, reports), ("", None))
        if probe is None:
            if is_primary:
                unchecked.append(scope)
        # Skip a Patroni that reaches an endpoint other than a voter's. That is a proxy, and the
        # server cannot see which members are behind it.
        elif {*probe.reached} <= {*voters.values()}:
            failed = {each.endpoint: each for each in probe.failures}
            reached = tuple(name for name, each in voters.items() if each in probe.reached)
            failures = {name: failed[each] for name, each in voters.items() if each in failed}
            # With `use_proxies`, Patroni knows only the voters that its own settings list, so count
            # the voters that were not probed as unlisted.
            untried = (name for name in voters if name not in {*reached, *failures})
            unlisted = tuple(untried) if probe.uses_proxies and reached else ()
            reaches.append(Reach(scope, is_primary, address, reached, failures, unlisted))
    errors = {
        address: report.error
        for address, report in _by_address(reports)
        if report.error and not report.probes
    }
    return Reachability(reaches, unchecked, [*errors.items()])


def compute_wait_for_reached_voter(removal: Departure, check: RemovalCheck) -> Wait | None:
    """Return the time until each Patroni knows one of the remaining voters that it can reach.

    The usual wait ends once Patroni knows any voter that stays, even one behind a firewall.
    """
    waits = []
    for reach in check.seen.reaches:
        usable = {name: node for name, node in removal.others.items() if name in reach.reached}
        if usable and reach.failures and not {*removal.going}.isdisjoint(reach.reached):
            narrowed = replace(removal, others=usable)
            waits.append(known_members.compute_wait(narrowed, [reach.scope], check.endpoints))
    needed = (each for each in waits if each and each.seconds)
    return max(needed, key=lambda each: each.seconds, default=None)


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
