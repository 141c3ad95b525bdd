"""The database servers of a scope: which of them are present, and the commands to run there."""

import shlex
from dataclasses import dataclass
from functools import cached_property

from etcd_component.advice.database_servers import FIND_CONFIGURATION, PatroniCommands
from etcd_component.advice.remedy import Action, Command, Manual, Step
from etcd_component.plan.delivery.verification import own_programs
from etcd_component.shared.patroni.scope import Scope, Server, slot_name
from etcd_component.shared.protocol.delivery import ClientProgram, DeliveryReport
from etcd_component.ssh.diagnosis.failures import Failure, Kind
from etcd_component.status.findings.postgres.view import PostgresView


@dataclass(frozen=True)
class Absence:
    """A server that belongs to the scope, and takes no part in it."""

    reason: str
    """A clause that names the server."""
    step: Step | None = None
    """The step that brings it back; None if there is no definite one."""
    name: str = ""
    """Its member name, if that is known."""
    may_be_gone: bool = False
    """Whether nothing shows that the server still exists."""


@dataclass(frozen=True)
class ScopeServers:
    """A scope's members, compared with the machines in the `hosts` of its clients."""

    scope: Scope
    view: PostgresView

    @cached_property
    def _reports(self) -> list[tuple[str, DeliveryReport]]:
        reports = self.view.observation.servers
        clients = self.view.clients(self.scope.prefix)
        return [each for client in clients for each in reports.get(client, {}).items()]

    @cached_property
    def patronis(self) -> dict[str, tuple[str, ClientProgram]]:
        """The address and the program of each inspected Patroni, by its member name."""
        return {
            each.name: (address, each)
            for address, report in self._reports
            for each in own_programs([report])
            if each.prefix == self.scope.prefix and each.name
        }

    @cached_property
    def absent(self) -> list[Absence]:
        """The servers that `hosts` or the keys mention, and that are not known to take part."""
        found = [
            absence
            for address, program in self.patronis.values()
            if (absence := self._find_absent_patroni(address, program))
        ]
        found += [
            Absence(f"Patroni on {address} may use another DCS", name=each.name)
            for address, report in self._reports
            for each in report.programs
            if each.is_foreign and each.prefix == self.scope.prefix
        ]
        seen = {address for address, report in self._reports if self._shows_scope(report)}
        unseen = {at: report for at, report in self._reports if at not in seen}
        found += [_describe_unseen(*each) for each in unseen.items() if not self._is_other(each[0])]
        if found:
            return found  # The other names in the keys may be those of the same servers.
        listed = {slot_name(each.name) for each in self.members}
        return [
            Absence(f"the former member {each} is not listed", may_be_gone=True)
            for each in sorted(self.scope.known - listed)
        ]

    @property
    def members(self) -> list[Server]:
        """The members that renew their keys."""
        return [each for each in self.scope.servers if not self.scope.is_silent(each)]

    @property
    def are_inspected(self) -> bool:
        """Whether `hosts` says which servers the scope has."""
        return bool(self._reports)

    @property
    def are_complete(self) -> bool:
        """Whether `hosts` lists the scope's servers, and each of them is a member."""
        return self.are_inspected and not self.absent

    def is_confirmed(self, member: Server) -> bool:
        """Return whether a member's Patroni was seen to run, or `hosts` is not there to ask."""
        found = self.patronis.get(member.name)
        return found[1].is_running if found else not self.are_inspected

    def is_stopped(self, member: Server) -> bool:
        """Return whether a member's Patroni was seen not to run, so that its key is a leftover."""
        programs = own_programs([report for _, report in self._reports])
        own = [e for e in programs if e.prefix == self.scope.prefix and e.name == member.name]
        return bool(own) and not any(each.is_running for each in own)

    def may_have_leftover_key(self, member: Server) -> bool:
        """Return whether a member's key may be from before the last start of its Patroni."""
        _, program = self.patronis.get(member.name, ("", ClientProgram()))
        return program.uptime is not None and program.uptime <= self.scope.ttl

    def patronictl(self, name: str, verb: str, *arguments: str) -> Command | None:
        """Return a patronictl command for a member's server; None if its address is unknown."""
        advertised = (at for each in self.scope.servers if each.name == name for at in each.hosts)
        address, program = self.patronis.get(name) or (next(advertised, ""), ClientProgram())
        parent = self.view.needed_prefix(self.scope)
        last = self.scope.prefix.split("/")[-2]
        # The keys show a Citus group only beside those of group 0, which a restore may lack.
        is_group = last.isdigit() and self.scope.prefix.endswith(f"/{program.scope}/{last}/")
        group = ["--group", last] if is_group or parent != self.scope.prefix else []
        scope = program.scope or parent.split("/")[-2]
        # patronictl would take such a name for an option, and restart all members.
        if not address or name.startswith("-") or scope.startswith("-") or not scope.isprintable():
            return None
        commands = PatroniCommands(program.config, program.unit, "root", program.variables)
        line = f"{commands.patronictl} {shlex.join([verb, scope, *arguments, *group])}"
        return Command(line if program.config else f"{FIND_CONFIGURATION}; {line}", server=address)

    def _find_absent_patroni(self, address: str, program: ClientProgram) -> Absence | None:
        if not program.is_running:
            start = Command(shlex.join(["systemctl", "start", program.unit]), server=address)
            reason = f"Patroni is stopped on {address}"
            return Absence(reason, start if program.unit else None, program.name)
        if all(each.name != program.name for each in self.members):
            return Absence(f"Patroni on {address} has no member key", name=program.name)
        return None

    @staticmethod
    def _shows_scope(report: DeliveryReport) -> bool:
        """Return whether a report says to which scopes its server belongs."""
        return bool(report.programs) and all(each.prefix and each.name for each in report.programs)

    def _is_other(self, address: str) -> bool:
        """Return whether only other scopes or Citus groups have a member at this address."""
        scopes = self.view.reading.scopes
        owners = {s.prefix for s in scopes for each in s.servers if address in each.hosts}
        return bool(owners) and self.scope.prefix not in owners


def _describe_unseen(address: str, report: DeliveryReport) -> Absence:
    is_up = isinstance(report.error, Failure) and report.error.kind is not Kind.UNCLEAR
    if report.has_answered or is_up:
        return Absence(f"no Patroni could be inspected on {address}")
    start = Manual(Action.START_MACHINE, f"start the database server {address}", server=address)
    return Absence(f"{address} does not answer", start, may_be_gone=True)
