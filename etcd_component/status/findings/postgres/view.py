"""The input of the functions that report on PostgreSQL."""

import re
from collections import Counter
from dataclasses import dataclass
from functools import cached_property

from etcd_component.advice.database_servers import WITH_CONFIGURATION
from etcd_component.advice.remedy import Command, Step
from etcd_component.plan.delivery.verification import own_programs
from etcd_component.shared.diagnosis.rejections import Rejection
from etcd_component.shared.patroni.scope import Scope, ScopesReading, client_prefix
from etcd_component.shared.protocol.delivery import ClientProgram
from etcd_component.shared.values.parsing import as_number, value_in
from etcd_component.status.collect.access import UsersAndRoles
from etcd_component.status.findings.operations.restores import TWO_CLUSTERS
from etcd_component.status.results import Observation, Report
from etcd_component.status.triage.fix import make_runnable

_ELECTION_SECONDS = 3
"""The time from etcd's start to its first leader, which begins the leases."""


@dataclass(frozen=True)
class PostgresView:
    """Patroni's keys, together with the finished report on etcd."""

    etcd: Report
    observation: Observation
    reading: ScopesReading

    @property
    def access(self) -> UsersAndRoles:
        """The users and roles that etcd has, or else the declared ones."""
        return self.observation.status.access or self.etcd.cluster.access or UsersAndRoles()

    @property
    def is_full(self) -> bool:
        """Whether etcd refuses writes under the alarm NOSPACE."""
        return any(alarm.kind == "NOSPACE" for alarm in self.etcd.raised)

    @property
    def is_split(self) -> bool:
        """Whether etcd has a split brain or a second cluster."""
        return bool(self.etcd.sides) or any(e.type is TWO_CLUSTERS for e in self.etcd.findings)

    @property
    def is_quorum_lost(self) -> bool:
        """Whether etcd has no quorum, rather than being unreachable from here."""
        rows = self.etcd.rows
        stopped = sum(row.observed.is_voter and not row.is_up for row in rows if row.facts)
        answers = any(not row.observed.error for row in rows)
        is_seen = answers or self.etcd.voters - stopped < self.etcd.quorum
        return is_seen and not self.etcd.has_quorum

    @cached_property
    def rejections(self) -> list[Rejection]:
        """The requests that the members have rejected, the most recent first."""
        found = (each for node in self.observation.inspected.values() for each in node.rejections)
        return sorted(found, key=lambda each: each.age)

    @cached_property
    def running_patronis(self) -> list[tuple[str, ClientProgram]]:
        """The Patronis that run on the servers in `hosts`, each after the address of its server."""
        found = {
            (address, each.member_key): (address, each)
            for client in self.etcd.cluster.patroni_clients
            for address, report in self.observation.servers.get(client, {}).items()
            for each in own_programs([report])
            if each.is_running and each.prefix and each.name
        }
        return [*found.values()]

    @cached_property
    def election_timeout(self) -> int:
        """The longest election timeout on the nodes or in the state, in milliseconds."""
        texts = [each.configuration for each in self.observation.inspected.values()]
        texts += [each.files.settings for each in self.etcd.cluster.members if each.files]
        return max((as_number(value_in(text, "election-timeout")) for text in texts), default=0)

    def has_served_for(self, seconds: int) -> bool:
        """Return whether a quorum of the voters has run for longer than this.

        A restore and a power outage restart etcd, which gives each key a new lease. Until that
        lease has ended, a key may describe a server that is down.
        """
        serving = 0
        for row in self.etcd.rows:
            now = (row.facts and row.facts.readings.clock.read) or self.observation.agreed_time
            if row.observed.is_voter and row.observed.started:
                serving += now - row.observed.started > seconds + _ELECTION_SECONDS
        return serving >= self.etcd.quorum

    def clients(self, prefix: str) -> tuple[str, ...]:
        """Return the declared clients of a scope, the one with the narrowest prefix first."""
        declared = self.etcd.cluster.patroni_clients
        names = (name for name in declared if prefix.startswith(declared[name]))
        return tuple(sorted(names, key=lambda name: (-len(declared[name]), name)))

    def serves_several(self, client: str) -> bool:
        """Return whether the keys show several scopes or Citus groups below a client's prefix."""
        return client in self._clients_of_several

    @cached_property
    def _clients_of_several(self) -> set[str]:
        uses = Counter(name for each in self.reading.scopes for name in self.clients(each.prefix))
        return {name for name, count in uses.items() if count > 1}

    def needed_prefix(self, scope: Scope) -> str:
        """Return the prefix that a client of the scope must have."""
        return client_prefix(scope.prefix, {each.prefix for each in self.reading.scopes})

    @cached_property
    def unused_prefixes(self) -> list[str]:
        """The declared prefixes that have no scope."""
        declared, scopes = {*self.etcd.cluster.patroni_clients.values()}, self.reading.scopes
        return sorted(p for p in declared if not any(s.prefix.startswith(p) for s in scopes))

    def advise_patronictl(self, scope: Scope, command: str) -> str:
        """Return advice to run a patronictl command that reconfigures a scope or Citus group."""
        if self.needed_prefix(scope) != scope.prefix:
            command += f" --group {scope.prefix.split('/')[-2]}"
        later = " after etcd takes writes again" if self.etcd.raised else ""
        return f"run `{command}`{later} ({WITH_CONFIGURATION})"

    def command(self, line: str) -> Step:
        """Return a local command with the options that select this stack and cluster."""
        return make_runnable(Command(line), self.etcd.cluster, self.etcd.stack)


def is_plain(prefix: str) -> bool:
    """Return whether a prefix can be printed in a shell command without quotes."""
    return bool(re.fullmatch(r"[\w./-]{1,200}", prefix))
