"""Rounds of visits to the servers of a cluster's clients, and what they have found."""

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from typing import NamedTuple

from etcd_component.advice.clients import PATRONI, VIP_MANAGER
from etcd_component.model import Client, Login, Node
from etcd_component.plan.delivery import shown
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.patroni.acceptance import is_accepted
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import (
    LOOK,
    RELOAD,
    WRITE,
    ClientProgram,
    DeliveryReport,
    DeliveryRequest,
    Mode,
)
from etcd_component.ssh import route

Visit = Callable[[Login, Sequence[DeliveryRequest]], Sequence[DeliveryReport]]

_MOST_VISITS = 32
LEADER_SECONDS, POLL_SECONDS = 45.0, 1.0
"""How long a restart of vip-manager waits for the leader key, and how often that is read."""


@dataclass(frozen=True, slots=True)
class Parcel:
    """What the servers of one client get."""

    client: Client
    bundle: ClientBundle
    former_names: tuple[str, ...]
    proves: shown.Successor
    """What a handover needs to see in use there."""


class ClientOnServer(NamedTuple):
    """One client on one of its servers."""

    client: str
    address: str


class _Stop(NamedTuple):
    parcel: Parcel
    server: Node
    spared: tuple[str, ...] = ()

    @property
    def place(self) -> ClientOnServer:
        return ClientOnServer(self.parcel.client.name, self.server.address)


class Courier:
    """The visits of one update. A server that does not answer once is not visited again."""

    def __init__(
        self,
        visit: Visit,
        read: Callable[[], ScopesReading],
        accepted: Collection[str],
        everybody: Iterable[Parcel],
    ) -> None:
        """Take the ways to a server and to Patroni's keys, `etcd_accept_demotion`, all clients."""
        self._visit, self._read, self._accepted = visit, read, accepted
        self._silent: dict[Login, str] = {}
        self._residents: dict[object, dict[str, Parcel]] = defaultdict(dict)
        for stop in _stops(everybody):
            for key in stop.server.machine_keys:
                self._residents[key][stop.parcel.client.name] = stop.parcel
        self.reports: dict[ClientOnServer, DeliveryReport] = {}
        """The latest of each."""
        self.written: set[ClientOnServer] = set()
        self.reloaded: set[ClientOnServer] = set()
        self.spared: set[ClientOnServer] = set()
        """The primaries that were not reloaded, because that failed on a replica."""

    def reports_of(self, client: str) -> dict[str, DeliveryReport]:
        """Return the latest reports of a client, by address."""
        return {at.address: each for at, each in self.reports.items() if at.client == client}

    def look(self, parcels: Iterable[Parcel]) -> None:
        """Fetch reports, and change nothing."""
        self._round(_stops(parcels), LOOK)

    def deliver(self, parcels: Iterable[Parcel]) -> None:
        """Write the files, reload each Patroni whose login is new, then restart other programs."""
        stops = _stops(parcels)
        self._round(stops, WRITE)
        due = [stop for stop in stops if self._to_reload(stop)]
        if patronis := [stop for stop in due if stop.parcel.client.kind == PATRONI]:
            self._reload_replicas_first(patronis)
        self._restart([stop for stop in due if stop.parcel.client.kind != PATRONI])

    def _reload_replicas_first(self, stops: Sequence[_Stop]) -> None:
        """Order the Patronis and not the servers, since one server may run several scopes."""
        reading = self._read()
        due = [(stop.place, each) for stop in stops for each in self._to_reload(stop)]
        replicas = [(at, each) for at, each in due if not _leads(each, reading)]
        primaries = [(at, each) for at, each in due if _leads(each, reading)]
        self._reload(stops, replicas)
        # In an accepted scope the old login ends anyway, so the primary needs the new one.
        troubled = {
            each.prefix
            for at, each in replicas
            if not (self._has_loaded(at, each) or is_accepted(each.prefix, self._accepted))
        }
        self.spared |= {at for at, each in primaries if each.prefix in troubled}
        self._reload(stops, [(at, each) for at, each in primaries if each.prefix not in troubled])

    def _reload(
        self, stops: Iterable[_Stop], chosen: Sequence[tuple[ClientOnServer, ClientProgram]]
    ) -> None:
        visits = []
        for stop in stops:
            if keys := {each.member_key for at, each in chosen if at == stop.place}:
                others = {each.member_key for each in self.reports[stop.place].programs} - keys
                visits.append(stop._replace(spared=tuple(sorted(others))))
        self._round(visits, RELOAD)

    def _restart(self, stops: Sequence[_Stop]) -> None:
        """vip-manager misses a key that is created while it starts, and then takes no address."""
        missing = self._await_leaders({_leader_key(stop) for stop in stops} - {""})
        self._round([stop for stop in stops if _leader_key(stop) not in missing], RELOAD)
        for stop in stops:
            if (key := _leader_key(stop)) in missing:
                report = self.reports[stop.place]
                error = (
                    f"a restart could lose the virtual IP, because the key {key} was not seen."
                    " Fix: update again once `patronictl list` shows the Leader"
                )
                self.reports[stop.place] = replace(report, error=report.error or error)

    def _await_leaders(self, keys: set[str]) -> set[str]:
        """Return those of the keys that a quorum has not confirmed in time."""
        end = time.monotonic() + LEADER_SECONDS
        while keys:
            reading = self._read()
            scopes = () if reading.is_stale else reading.scopes
            missing = keys - {f"{each.prefix}leader" for each in scopes if each.leader}
            if not missing or time.monotonic() >= end:
                return missing
            time.sleep(POLL_SECONDS)
        return keys

    def _to_reload(self, stop: _Stop) -> list[ClientProgram]:
        parcel = stop.parcel
        needs_proof = parcel.client.kind == PATRONI and shown.Successor.LOGIN in parcel.proves
        return [
            each
            for each in shown.own_programs([self.reports[stop.place]])
            if each.reload_is_due or (needs_proof and each.is_running and not each.has_loaded_login)
        ]

    def _has_loaded(self, place: ClientOnServer, program: ClientProgram) -> bool:
        return any(
            each.member_key == program.member_key and each.is_running and each.has_loaded_login
            for each in self.reports[place].programs
        )

    def _round(self, stops: Iterable[_Stop], mode: Mode) -> None:
        by_login: dict[Login, list[_Stop]] = defaultdict(list)
        for stop in stops:
            by_login[stop.server.login].append(stop)

        def ask(login: Login) -> Sequence[DeliveryReport]:
            requests = [
                replace(_request(stop.parcel, mode), spared=stop.spared) for stop in by_login[login]
            ]
            if login in self._silent:
                return [
                    DeliveryReport(r.client, self._silent[login], has_answered=False)
                    for r in requests
                ]
            # The guest would take a client that it is not asked about for a former name of another.
            keys = by_login[login][0].server.machine_keys
            residents = {name: each for key in keys for name, each in self._residents[key].items()}
            others = sorted(residents.keys() - {each.client for each in requests})
            looks = [_request(residents[name], LOOK) for name in others]
            return self._visit(login, [*requests, *looks])[: len(requests)]

        # Only a bastion or a proxy limits how many logins may begin at once.
        if any(map(route.is_proxied, by_login)):
            answers = for_each(ask, by_login)
        else:
            with ThreadPoolExecutor(_MOST_VISITS) as pool:
                answers = [*pool.map(ask, by_login)]
        for own, reports in zip(by_login.values(), answers, strict=True):
            for stop, report in zip(own, reports, strict=True):
                self._note(stop, report)

    def _note(self, stop: _Stop, report: DeliveryReport) -> None:
        self.reports[stop.place] = report
        if not report.has_answered:
            self._silent[stop.server.login] = report.error
        if report.written:
            self.written.add(stop.place)
        if any(each.was_reloaded for each in report.programs):
            self.reloaded.add(stop.place)


def _stops(parcels: Iterable[Parcel]) -> list[_Stop]:
    return [
        _Stop(parcel, server)
        for parcel in parcels
        if parcel.client.delivery
        for server in parcel.client.delivery.servers
    ]


def _request(parcel: Parcel, mode: Mode) -> DeliveryRequest:
    assert parcel.client.delivery
    return request(
        parcel.bundle,
        parcel.client.delivery,
        mode,
        name=parcel.client.name,
        former_names=parcel.former_names,
        tries_login=mode == RELOAD or (mode == WRITE and bool(parcel.proves)),
    )


def _leader_key(stop: _Stop) -> str:
    """Return the key of Patroni that a vip-manager follows; empty for any other program or key."""
    client = stop.parcel.client
    key = client.permission.key
    return key if client.kind == VIP_MANAGER and key.endswith("/leader") else ""


def _leads(program: ClientProgram, reading: ScopesReading) -> bool:
    scope = reading.scope(program.prefix)
    return program.role == "leader" or bool(scope and scope.leader and scope.leader == program.name)
