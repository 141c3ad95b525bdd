"""Decisions on whether each Patroni can log in again, and whether an update may end its token.

Patroni keeps using its etcd auth token, so a wrong login in its configuration shows only when the
token becomes invalid. Patroni then demotes the primary at once. A pause would only defer the
demotion, so it lifts no refusal here. `stored_logins` puts these decisions into words.

A *delivery* writes a client's files on its `hosts`, and reloads the programs that read them.
"""

import ipaddress
from collections.abc import Collection
from dataclasses import dataclass
from enum import Enum, auto

from etcd_component.advice.clients import PATRONI
from etcd_component.model import Client
from etcd_component.plan.delivery import coverage, rotations, tokens, verification
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni import judge
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.shared.protocol.delivery import (
    PASSWORD,
    USER,
    ClientProgram,
    DeliveryReport,
    StoredLogin,
)


class Verdict(Enum):
    """Whether a Patroni survives the end of its token."""

    SAFE = auto()
    UNKNOWN = auto()
    """No update can check the login, as in a container. The update warns, and goes on."""
    SILENT = auto()
    """The login was not checked, because a server on which Patroni may run could not be asked.

    That server does not answer, or it is the primary's, and `hosts` lacks it.
    """
    TO_CORRECT = auto()
    """The update delivers the recorded files, reloads Patroni, and decides again."""
    UNSAFE = auto()
    """The login is rejected, or Patroni was not seen to load it. The update cannot fix that."""


@dataclass(frozen=True, slots=True)
class Trial:
    """A server's attempt to log in with the settings of one Patroni."""

    client: str
    address: str
    login: StoredLogin
    report: DeliveryReport

    @property
    def program(self) -> ClientProgram:
        """The Patroni as its server reports it, or a placeholder with only the server's error."""
        key = self.login.renamed_to or self.login.member
        own = (each for each in self.report.programs if each.member_key == key)
        unknown = ClientProgram(problem=self.report.error or self.login.error)
        return max(own, key=lambda each: each.is_running, default=unknown)

    @property
    def takes_delivery(self) -> bool:
        """Whether a delivery would give Patroni the client's login, as its server reports."""
        program = self.program
        has_other_login = not {USER, PASSWORD}.isdisjoint(program.settings.differs)
        is_stuck = program.problem and has_other_login
        return program.is_running and not (program.is_foreign or is_stuck)


@dataclass(frozen=True, slots=True)
class Patroni:
    """A Patroni process that has a member key in etcd, even if it is late in renewing the key."""

    scope: Scope
    member: Server
    trial: Trial | None
    """The attempt to log in with its settings; None if no server has reported on this Patroni."""
    verdict: Verdict


def patroni_clients(plan: ClusterPlan) -> list[Client]:
    """Return the clients of Patroni that have `hosts`."""
    return [each for each in plan.delivery.clients if each.kind == PATRONI]


def prefixes(plan: ClusterPlan) -> list[str]:
    """Return the key prefixes of Patroni's clients that have `hosts` before or after the update."""
    previous = (
        keys
        for name, (kind, keys) in rotations.recorded_clients(plan.previous).items()
        if kind == PATRONI and keys and name in plan.previous.deliveries
    )
    return [*(each.permission.key for each in patroni_clients(plan)), *previous]


def empty_view(
    plan: ClusterPlan, clients: Collection[Client], reading: ScopesReading
) -> LoginsView:
    """Return a view of the keys and of Patroni's `clients`, in which no server has reported yet."""
    has_outputs = not all(each.delivery and each.delivery.is_complete for each in clients)
    return LoginsView(
        reading,
        prefixes={each.name: each.permission.key for each in clients},
        copied_prefixes=coverage.copied_prefixes(plan),
        listed=listed_addresses(clients),
        may_list_more=has_outputs and bool(plan.adopting or not tokens.can_take_back(plan)),
    )


def listed_addresses(clients: Collection[Client]) -> frozenset[str]:
    """Return the addresses in the `hosts` of these clients."""
    deliveries = (each.delivery for each in clients if each.delivery)
    return frozenset(server.address for each in deliveries for server in each.servers)


def unmatched_hosts(seen: LoginsView, key_prefix: str) -> tuple[str, ...]:
    """Return the names and addresses of the primaries that advertise none of those in `hosts`.

    A server may have several, so each is asked whether one of these is its own.
    """
    members = members_below(seen.reading, key_prefix).values()
    primaries = (_distinct_hosts(each) for scope, each in members if each.name == scope.primary)
    unmatched = (hosts for hosts in primaries if {*hosts}.isdisjoint(seen.listed))
    return tuple(sorted({host for hosts in unmatched for host in hosts}))


def members_below(reading: ScopesReading, *key_prefixes: str) -> dict[str, tuple[Scope, Server]]:
    """Return the members of the scopes below these prefixes, by their keys."""
    return {
        f"{scope.prefix}members/{member.name}": (scope, member)
        for prefix in key_prefixes
        for scope in verification.scopes_of(PATRONI, prefix, reading)
        for member in scope.servers
    }


def judge_patronis(seen: LoginsView, *key_prefixes: str) -> list[Patroni]:
    """Return the Patronis below these prefixes, each with its verdict."""
    return [
        Patroni(
            scope,
            member,
            trial,
            _verdict(trial, seen) if trial else _unreported(scope, member, seen),
        )
        for key, (scope, member) in members_below(seen.reading, *key_prefixes).items()
        for trial in _trials(key, seen)
    ]


def with_verdict(verdict: Verdict, plan: ClusterPlan, seen: LoginsView) -> list[Patroni]:
    """Return the Patronis of the clients with `hosts` that have this verdict."""
    return [each for each in judge_patronis(seen, *prefixes(plan)) if each.verdict is verdict]


def trials_to_correct(stack: StackPlan, plan: ClusterPlan) -> list[Trial]:
    """Return the trials of the Patronis whose files are corrected before the update's steps."""
    seen = stack.observed.logins.get(plan.cluster.name, LoginsView())
    return trials_of(with_verdict(Verdict.TO_CORRECT, plan, seen))


def trials_of(patronis: list[Patroni]) -> list[Trial]:
    """Return the trials of these Patronis.

    Only a Patroni with the verdict UNKNOWN or SILENT may have none.
    """
    return [each.trial for each in patronis if each.trial]


def find_blocking(plan: ClusterPlan, seen: LoginsView) -> list[Patroni]:
    """Return the unsafe Patronis for which the update must end no token."""
    if seen.is_cure:
        return []
    accepted = plan.cluster.settings.accept_demotion
    unsafe = with_verdict(Verdict.UNSAFE, plan, seen)
    return [each for each in unsafe if not judge.may_harm(each.scope.prefix, accepted)]


def renewed_clients(plan: ClusterPlan, trials: list[Trial]) -> list[str]:
    """Return the clients whose login etcd rejects, and that get a new certificate.

    The next update can deliver that certificate.
    """
    rejected = {each.client for each in trials if each.login.is_rejected}
    return sorted(name for name in rejected if plan.pki.certificates.clients[name].reissue)


def silent_servers(scope: Scope, member: Server, seen: LoginsView) -> list[tuple[str, str]]:
    """Return the address and the error of each server that was not inspected, and may run a member.

    A member may advertise another name than the one in `hosts`. It can then run on any such server
    of its scope that no other member advertises.
    """
    own = (name for name, keys in seen.prefixes.items() if scope.prefix.startswith(keys))
    reports = [pair for name in own for pair in seen.reports.get(name, {}).items()]
    taken = {host for each in scope.servers for host in each.hosts}
    places = [pair for pair in reports if pair[0] in member.hosts]
    places = places or [pair for pair in reports if pair[0] not in taken]
    return [(address, each.error) for address, each in places if each.error and not each.programs]


def unlisted_address(scope: Scope, member: Server, seen: LoginsView) -> str:
    """Return the address of a primary whose scope has `hosts`, if no `hosts` has its machine.

    Such a primary counts as a silent server. Otherwise deleting it from `hosts` would switch its
    protection off. The result is empty for any other member.
    """
    is_covered = coverage.is_delivered(scope.prefix, seen.prefixes.values(), seen.copied_prefixes)
    if member.name != scope.primary or not is_covered or seen.may_list_more:
        return ""
    reports = [each for of_client in seen.reports.values() for each in of_client.values()]
    known = {*seen.listed, *(host for each in reports for host in each.own_hosts)}
    hosts = _distinct_hosts(member)
    return hosts[0] if hosts and known.isdisjoint(hosts) else ""


def _distinct_hosts(member: Server) -> list[str]:
    """Return the hosts that a member advertises, except those that every machine has."""
    return [each for each in member.hosts if not _is_local(each)]


def _is_local(host: str) -> bool:
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host == "localhost"
    return address.is_loopback or address.is_unspecified


def _trials(key: str, seen: LoginsView) -> list[Trial | None]:
    """Return a Patroni's trial on each server, or `[None]` if no server has reported on it.

    If a server has two clients, prefer the client whose delivery can fix Patroni.
    """
    found = [
        Trial(client, address, login, report)
        for client, reports in seen.reports.items()
        for address, report in reports.items()
        for login in report.stored_logins
        if login.member == key
    ]
    found.sort(key=lambda each: (not each.program.problem, each.client in seen.deliverable))
    return [*{each.address: each for each in found}.values()] or [None]


def _unreported(scope: Scope, member: Server, seen: LoginsView) -> Verdict:
    is_silent = silent_servers(scope, member, seen) or unlisted_address(scope, member, seen)
    return Verdict.SILENT if is_silent else Verdict.UNKNOWN


def _verdict(trial: Trial, seen: LoginsView) -> Verdict:
    login = trial.login
    if login.is_loaded and trial.program.is_foreign:
        return Verdict.SAFE  # It was started with another etcd, and its key here will expire.
    if login.is_loaded and not login.is_rejected:
        return Verdict.UNKNOWN if login.error else Verdict.SAFE
    if trial.client not in seen.deliverable:
        # The state has no working files to deliver, so no update can reload Patroni and verify its
        # login. A refusal could never be lifted, so refuse only a login that etcd rejects.
        return Verdict.UNSAFE if login.is_rejected else Verdict.UNKNOWN
    return Verdict.TO_CORRECT if trial.takes_delivery and not seen.is_corrected else Verdict.UNSAFE
