"""Write the files of a cluster's clients on their servers, and reload the programs there.

A visit is one SSH login on a server. It runs the guest, our program for these servers, which
returns a report for each client. The servers are visited in parallel, first to write the files and
then to reload.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from typing import NamedTuple

from etcd_component.advice.clients import PATRONI, VIP_MANAGER
from etcd_component.model import Client, Login, Node
from etcd_component.plan.delivery import verification
from etcd_component.plan.patroni import judge
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import (
    LOOK,
    RELOAD,
    WRITE,
    ClientProgram,
    DeliveryReport,
    DeliveryRequest,
    Mode,
    ProbeFailure,
)
from etcd_component.ssh.settings import route
from etcd_component.status.collect.visit import Visit

_MOST_VISITS = 32
LEADER_SECONDS, POLL_SECONDS = 45.0, 1.0
"""How long a restart of vip-manager waits for the leader key, and the polling interval."""


@dataclass(frozen=True, slots=True)
class Payload:
    """The files and checks for the servers of one client."""

    client: Client
    bundle: ClientBundle
    former_names: tuple[str, ...]
    proves: verification.Successor
    """The kinds of new credentials that these servers must use before a rotation can end."""
    probed_endpoints: tuple[str, ...] = ()
    """The endpoints of the new voters, which each server probes after receiving its files."""


class ClientOnServer(NamedTuple):
    """One client on one of its servers."""

    client: str
    address: str


class _Target(NamedTuple):
    payload: Payload
    server: Node
    spared: tuple[str, ...] = ()

    @property
    def place(self) -> ClientOnServer:
        return ClientOnServer(self.payload.client.name, self.server.address)


class Deployer:
    """The server visits of one update. A server that fails to answer is not visited again."""

    def __init__(
        self,
        visit: Visit,
        read: Callable[[], ScopesReading],
        accepted: Collection[str],
        payloads: Iterable[Payload],
    ) -> None:
        """Prepare the visits, without connecting.

        Args:
            visit: Runs requests on one server.
            read: Reads Patroni's keys from etcd.
            accepted: The scopes in `etcd_accept_demotion`.
            payloads: The payloads of all clients, including those that are not delivered to.
        """
        self._visit, self._read, self._accepted = visit, read, accepted
        self._silent: dict[Login, str] = {}
        self._colocated: dict[object, dict[str, Payload]] = defaultdict(dict)
        for target in _targets(payloads):
            for key in target.server.machine_keys:
                self._colocated[key][target.payload.client.name] = target.payload
        self.reports: dict[ClientOnServer, DeliveryReport] = {}
        """The latest report for each client on each server."""
        self.written: set[ClientOnServer] = set()
        self.reloaded: set[ClientOnServer] = set()
        self.spared: set[ClientOnServer] = set()
        """The primaries that were not reloaded, because the reload failed on a replica."""
        self.probe_failures: dict[str, set[ProbeFailure]] = defaultdict(set)
        """The probed endpoints that a server cannot use, by its address."""
        self.has_acted = False
        """Whether a visit may have changed its server."""

    def reports_of(self, client: str) -> dict[str, DeliveryReport]:
        """Return the latest reports of a client, by address."""
        return {at.address: each for at, each in self.reports.items() if at.client == client}

    def fetch_reports(self, payloads: Iterable[Payload]) -> None:
        """Fetch a report from each server without changing anything there."""
        self._visit_all(_targets(payloads), LOOK)

    def deliver(self, payloads: Iterable[Payload]) -> None:
        """Write the files, reload each Patroni whose login is new, then restart other programs."""
        targets = _targets(payloads)
        self._visit_all(targets, WRITE)
        due = [target for target in targets if self._programs_to_reload(target)]
        if patronis := [target for target in due if target.payload.client.kind == PATRONI]:
            self._reload_replicas_first(patronis)
        self._restart([target for target in due if target.payload.client.kind != PATRONI])

    def _reload_replicas_first(self, targets: Sequence[_Target]) -> None:
        """Reload the replicas, then each primary whose replicas have loaded the new login.

        The order applies to Patroni processes and not to servers, because one server may run
        several scopes.
        """
        reading = self._read()
        due = [
            (target.place, each) for target in targets for each in self._programs_to_reload(target)
        ]
        replicas = [(at, each) for at, each in due if not _is_primary(each, reading)]
        primaries = [(at, each) for at, each in due if _is_primary(each, reading)]
        self._reload(targets, replicas)
        # If a scope's demotion is accepted, its old login ends anyway. So its primary is reloaded
        # even if a replica has failed.
        troubled = {
            each.prefix
            for at, each in replicas
            if not (self._has_loaded(at, each) or judge.may_harm(each.prefix, self._accepted))
        }
        self.spared |= {at for at, each in primaries if each.prefix in troubled}
        self._reload(targets, [(at, each) for at, each in primaries if each.prefix not in troubled])

    def _reload(
        self, targets: Iterable[_Target], chosen: Sequence[tuple[ClientOnServer, ClientProgram]]
    ) -> None:
        visits = []
        for target in targets:
            if keys := {each.member_key for at, each in chosen if at == target.place}:
                others = {each.member_key for each in self.reports[target.place].programs} - keys
                visits.append(target._replace(spared=tuple(sorted(others))))
        self._visit_all(visits, RELOAD)

    def _restart(self, targets: Sequence[_Target]) -> None:
        """Restart the programs other than Patroni, each vip-manager once its leader key exists.

        vip-manager misses a key that is created while it starts, and then never takes the virtual
        IP. If the key does not appear in time, skip the restart and record an error.
        """
        missing = self._await_leaders({_leader_key(target) for target in targets} - {""})
        self._visit_all(
            [target for target in targets if _leader_key(target) not in missing], RELOAD
        )
        for target in targets:
            if (key := _leader_key(target)) in missing:
                report = self.reports[target.place]
                error = (
                    f"a restart could lose the virtual IP, because the key {key} was not seen."
                    " Fix: update again once `patronictl list` shows the Leader"
                )
                self.reports[target.place] = replace(report, error=report.error or error)

    def _await_leaders(self, keys: set[str]) -> set[str]:
        """Wait for the leader keys, and return those that a quorum has not confirmed in time."""
        end = time.monotonic() + LEADER_SECONDS
        while keys:
            reading = self._read()
            scopes = () if reading.is_stale else reading.scopes
            missing = keys - {f"{each.prefix}leader" for each in scopes if each.leader}
            if not missing or time.monotonic() >= end:
                return missing
            time.sleep(POLL_SECONDS)
        return keys

    def _programs_to_reload(self, target: _Target) -> list[ClientProgram]:
        payload = target.payload
        needs_proof = (
            payload.client.kind == PATRONI and verification.Successor.LOGIN in payload.proves
        )
        return [
            each
            for each in verification.own_programs([self.reports[target.place]])
            if each.reload_is_due or (needs_proof and each.is_running and not each.has_loaded_login)
        ]

    def _has_loaded(self, place: ClientOnServer, program: ClientProgram) -> bool:
        return any(
            each.member_key == program.member_key and each.is_running and each.has_loaded_login
            for each in self.reports[place].programs
        )

    def _visit_all(self, targets: Iterable[_Target], mode: Mode) -> None:
        by_login: dict[Login, list[_Target]] = defaultdict(list)
        for target in targets:
            by_login[target.server.login].append(target)

        def ask(login: Login) -> Sequence[DeliveryReport]:
            requests = [
                replace(_request(target.payload, mode), spared=target.spared)
                for target in by_login[login]
            ]
            if login in self._silent:
                return [
                    DeliveryReport(r.client, self._silent[login], has_answered=False)
                    for r in requests
                ]
            # Add a read-only request for each other client of this server. Otherwise the guest
            # would assume that an omitted client was renamed to one in the request.
            keys = by_login[login][0].server.machine_keys
            colocated = {name: each for key in keys for name, each in self._colocated[key].items()}
            others = sorted(colocated.keys() - {each.client for each in requests})
            looks = [_request(colocated[name], LOOK) for name in others]
            return self._visit(login, [*requests, *looks])[: len(requests)]

        # A bastion or a proxy limits how many logins may begin at once, so use `for_each`, which
        # respects that limit. Direct logins can use a larger pool.
        if any(map(route.is_proxied, by_login)):
            answers = for_each(ask, by_login)
        else:
            with ThreadPoolExecutor(_MOST_VISITS) as pool:
                answers = [*pool.map(ask, by_login)]
        for own, reports in zip(by_login.values(), answers, strict=True):
            for target, report in zip(own, reports, strict=True):
                self._record_report(target, report)
                if mode == RELOAD or report.written or report.is_cut_short:
                    self.has_acted = True

    def _record_report(self, target: _Target, report: DeliveryReport) -> None:
        self.reports[target.place] = report
        if not report.has_answered:
            self._silent[target.server.login] = report.error
        for probe in report.probes:
            self.probe_failures[target.server.address].update(probe.failures)
        if report.written:
            self.written.add(target.place)
        if any(each.was_reloaded for each in report.programs):
            self.reloaded.add(target.place)


def _targets(payloads: Iterable[Payload]) -> list[_Target]:
    return [
        _Target(payload, server)
        for payload in payloads
        if payload.client.delivery
        for server in payload.client.delivery.servers
    ]


def _request(payload: Payload, mode: Mode) -> DeliveryRequest:
    assert payload.client.delivery
    asked = request(
        payload.bundle,
        payload.client.delivery,
        mode,
        name=payload.client.name,
        former_names=payload.former_names,
        tries_login=mode == RELOAD or (mode == WRITE and bool(payload.proves)),
    )
    return replace(asked, probed_endpoints=payload.probed_endpoints if mode == WRITE else ())


def _leader_key(target: _Target) -> str:
    """Return the Patroni leader key that a vip-manager watches, or else an empty string."""
    client = target.payload.client
    key = client.permission.key
    return key if client.kind == VIP_MANAGER and key.endswith("/leader") else ""


def _is_primary(program: ClientProgram, reading: ScopesReading) -> bool:
    scope = reading.scope(program.prefix)
    return program.role == "leader" or bool(scope and scope.leader and scope.leader == program.name)
