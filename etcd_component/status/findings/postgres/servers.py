"""The facts about a scope's servers, from its keys and from the machines in `hosts`."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from etcd_component.plan.delivery.verification import own_programs
from etcd_component.shared.patroni.scope import Scope, Server, slot_name
from etcd_component.shared.protocol.delivery import ClientProgram, DeliveryReport
from etcd_component.ssh.diagnosis.failures import Failure, Kind
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.findings.postgres.view import PostgresView
from etcd_component.text.words import some_of


@dataclass(frozen=True)
class ScopeServers:
    """The servers of one scope."""

    scope: Scope
    view: PostgresView

    @cached_property
    def all(self) -> tuple[DatabaseServer, ...]:
        """Each listed server, each further member, and each name that only other keys mention."""
        last = self.last_name
        return tuple(replace(e, led_last=bool(last) and e.name == last) for e in self._servers)

    @property
    def with_data(self) -> list[DatabaseServer]:
        """The servers that may have commits."""
        return [each for each in self.all if each.has_data]

    @property
    def present(self) -> list[DatabaseServer]:
        """The servers whose Patroni takes part in the scope."""
        return [each for each in self.all if not each.is_absent]

    @property
    def present_with_data(self) -> list[DatabaseServer]:
        """Those of the present servers that may have commits."""
        return [each for each in self.present if each.has_data]

    @property
    def absent(self) -> list[DatabaseServer]:
        """The servers whose Patroni is not known to take part in the scope."""
        return [each for each in self.all if each.is_absent]

    @property
    def may_all_absent_be_gone(self) -> bool:
        """Whether no absent server shows a sign of life, so that advice may give them up."""
        return all(each.may_be_gone for each in self.absent)

    @property
    def last(self) -> DatabaseServer | None:
        """The server that `last_name` names; None also if it is one whose name is unknown."""
        return next((each for each in self.all if each.led_last), None)

    @property
    def has_hosts(self) -> bool:
        """Whether `hosts` says which servers the scope has."""
        return bool(self._reports)

    @property
    def is_shared(self) -> bool:
        """Whether a client lists servers for other scopes or Citus groups too."""
        return any(map(self.view.serves_several, self.view.clients(self.scope.prefix)))

    @property
    def is_blocked(self) -> bool:
        """Whether a restore blocks the scope's election."""
        return self.scope.prefix in self.view.reading.blocked

    def has_just_started(self, server: DatabaseServer) -> bool:
        """Return whether a server's key may be from before the start of its Patroni."""
        uptime = server.program.uptime if server.program else None
        return uptime is not None and uptime <= self.scope.ttl

    def is_left_stopped(self, server: DatabaseServer) -> bool:
        """Return whether a pause keeps Patroni from even trying to start its PostgreSQL.

        Without the key `config`, each member follows its own copy of the setting.
        """
        key, is_paused = server.live_key, self.scope.is_paused
        if not key or key.state != "stopped":
            return False
        return key.is_paused if is_paused is None else is_paused

    @cached_property
    def last_name(self) -> str:
        """The member that leads or led last; empty unless the keys show it."""
        scope = self.scope
        if scope.leader or not self._has_history:
            return scope.leader
        if any(each.timeline > scope.timeline for each in self._servers if each.has_data):
            return ""
        # On timeline 1, `history` names nobody. A server that is up but has no key yet may turn out
        # to be a former primary too.
        former = [each.name for each in scope.servers if each.was_primary]
        are_all_seen = all(each.may_be_gone for each in self._servers if each.is_absent)
        is_alone = scope.timeline == 1 and len(former) == 1 and are_all_seen
        return former[0] if is_alone else scope.promoted

    @property
    def _has_history(self) -> bool:
        # A restore may have left an outdated `history`, and without `config` no leader has written
        # one. That of a standby cluster follows the cluster from which it replicates.
        scope = self.scope
        return not (self.is_blocked or scope.is_paused is None or scope.is_standby)

    @cached_property
    def _reports(self) -> list[tuple[str, DeliveryReport]]:
        """The address and the report of each server that a client lists for this scope."""
        found: list[tuple[str, DeliveryReport]] = []
        for client in self.view.clients(self.scope.prefix):
            # Another client may list the same machine by another name.
            known = {each.name for _, report in found for each in self._find_patronis(report)}
            found += [
                (address, report)
                for address, report in self.view.observation.servers.get(client, {}).items()
                if not self._shows_other_scope(report, client)
                if known.isdisjoint(each.name for each in self._find_patronis(report))
            ]
        return found

    def _find_patronis(self, report: DeliveryReport) -> list[ClientProgram]:
        """Return this scope's Patronis on a server; of two with one name, the one that runs."""
        own = (e for e in own_programs([report]) if e.prefix == self.scope.prefix and e.name)
        return [*{each.name: each for each in sorted(own, key=lambda e: e.is_running)}.values()]

    def _shows_other_scope(self, report: DeliveryReport, client: str) -> bool:
        """Return whether a server runs only other scopes or Citus groups of the same client."""
        if not all(e.name and e.prefix and e.prefix != self.scope.prefix for e in report.programs):
            return False
        prefix = self.view.etcd.cluster.patroni_clients[client]
        is_served = any(each.prefix.startswith(prefix) for each in own_programs([report]))
        return is_served and self.view.serves_several(client)

    @cached_property
    def _servers(self) -> list[DatabaseServer]:
        keys = {each.name: self._if_renewed(each) for each in self.scope.servers}
        found = [
            DatabaseServer(
                each.name, address, answers=True, program=each, member=keys.get(each.name)
            )
            for address, report in self._reports
            for each in self._find_patronis(report)
        ]
        for address, report in self._reports:
            if all(each.address != address for each in found):
                found.append(self._describe_uninspected(address, report, found))
        names = {each.name for each in found}
        found += [
            DatabaseServer(each.name, next(iter(each.hosts), ""), member=self._if_renewed(each))
            for each in self.scope.servers
            if each.name not in names
        ]
        if "" in names:
            return found  # The other names in the keys may be those of the nameless servers.
        last = self.scope.leader or (self.scope.promoted if self._has_history else "")
        known = {each: each for each in self.scope.known} | {slot_name(last): last}
        listed = {"", *(slot_name(each.name) for each in found)}
        return found + [DatabaseServer(known[each]) for each in sorted(known.keys() - listed)]

    def _describe_uninspected(
        self, address: str, report: DeliveryReport, found: Sequence[DatabaseServer]
    ) -> DatabaseServer:
        """Return a listed server without a known Patroni, with the key that advertises it."""
        is_up = isinstance(report.error, Failure) and report.error.kind is not Kind.UNCLEAR
        server = DatabaseServer(address=address, answers=report.has_answered or is_up)
        names = {each.name for each in found}
        for each in self.scope.servers:
            if address in each.hosts and each.name not in names:
                return replace(server, name=each.name, member=self._if_renewed(each))
        return server

    def _if_renewed(self, member: Server) -> Server | None:
        return None if self.scope.is_silent(member) else member


def describe_absences(servers: Iterable[DatabaseServer]) -> str:
    """Return why these servers count as absent; of many, only the first few."""
    return some_of(map(describe_absence, servers))


def describe_absence(server: DatabaseServer) -> str:
    """Return a clause that says why a server counts as absent."""
    if server.answers is None:
        return f"the member {server.name} has no live key"
    if not server.answers:
        return f"{server.address} does not answer"
    if not server.program:
        return f"no Patroni of this scope could be inspected on {server.address}"
    if server.is_stopped:
        return f"Patroni is stopped on {server.address}"
    return f"Patroni on {server.address} has no member key"
