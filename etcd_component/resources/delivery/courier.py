"""Rounds of visits to the servers of a cluster's clients, and what they have found."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import NamedTuple

from etcd_component.advice.clients import PATRONI
from etcd_component.model import Client, Login, Node
from etcd_component.plan.delivery import shown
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
)
from etcd_component.ssh import route

Visit = Callable[[Login, Sequence[DeliveryRequest]], Sequence[DeliveryReport]]

_MOST_VISITS = 32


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
        """Write the files, and reload where the login is new: replicas first, then primaries."""
        stops = _stops(parcels)
        self._round(stops, WRITE)
        due = {stop.place: programs for stop in stops if (programs := self._to_reload(stop))}
        if not due:
            return
        reading = self._read()
        leading = {at for at in due if any(_leads(each, reading) for each in due[at])}
        replicas = [stop for stop in stops if stop.place in due.keys() - leading]
        self._round(replicas, RELOAD)
        # In a paused or accepted scope the old login ends anyway, so the primary needs the new one.
        troubled = {
            prefix
            for prefix in self._failed_scopes(replicas, due)
            if not shown.may_be_cut_off(prefix, reading, self._accepted)
        }
        self.spared |= {at for at in leading if any(each.prefix in troubled for each in due[at])}
        self._round([stop for stop in stops if stop.place in leading - self.spared], RELOAD)

    def _to_reload(self, stop: _Stop) -> list[ClientProgram]:
        parcel = stop.parcel
        needs_proof = parcel.client.kind == PATRONI and shown.Successor.LOGIN in parcel.proves
        return [
            each
            for each in shown.own_programs([self.reports[stop.place]])
            if each.reload_is_due or (needs_proof and each.is_running and not each.has_loaded_login)
        ]

    def _failed_scopes(
        self, stops: Iterable[_Stop], due: Mapping[ClientOnServer, Sequence[ClientProgram]]
    ) -> set[str]:
        failed: set[str] = set()
        for stop in stops:
            if stop.parcel.client.kind == PATRONI:
                after = self.reports[stop.place].programs
                loaded = {(p.prefix, p.name) for p in after if p.is_running and p.has_loaded_login}
                failed |= {p.prefix for p in due[stop.place] if (p.prefix, p.name) not in loaded}
        return failed

    def _round(self, stops: Iterable[_Stop], mode: Mode) -> None:
        by_login: dict[Login, list[_Stop]] = defaultdict(list)
        for stop in stops:
            by_login[stop.server.login].append(stop)

        def ask(login: Login) -> Sequence[DeliveryReport]:
            requests = [_request(stop.parcel, mode) for stop in by_login[login]]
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


def _leads(program: ClientProgram, reading: ScopesReading) -> bool:
    scope = reading.scope(program.prefix)
    return program.role == "leader" or bool(scope and scope.leader and scope.leader == program.name)
