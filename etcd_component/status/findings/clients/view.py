"""The input of the functions that report on the machines which run etcd's clients."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.model import Client
from etcd_component.plan.delivery.verification import ServerObstacle, Successor, all_obstacles
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import ClientProgram
from etcd_component.status.results import Observation, ServerRow
from etcd_component.status.triage.fix import make_runnable


@dataclass(frozen=True)
class ClientsView:
    """The servers' reports, together with etcd's health and Patroni's keys."""

    observation: Observation
    reading: ScopesReading
    has_quorum: bool
    stack: str
    serving_voters: Mapping[str, str]
    """The names of the voters that read through a quorum, by their `host:port`."""

    def rows(self, client: Client) -> Iterator[ServerRow]:
        """Yield a row for each server of a client that was queried."""
        for address, report in self.observation.servers.get(client.name, {}).items():
            yield ServerRow(client.name, address, report)

    def running_patronis(self, row: ServerRow) -> list[ClientProgram]:
        """Return the Patronis that run on a server; none if its client is of another kind."""
        is_patroni = row.client in self.observation.cluster.patroni_clients
        return [each for each in row.programs if is_patroni and each.is_running]

    def obstacles(self, client: Client) -> list[ServerObstacle]:
        """Return the reasons why a client's servers are not proven to use its current files.

        All three credentials are checked: the login, the certificate and the CAs (`~Successor(0)`
        sets all flags). An update ignores the reasons of scopes in `etcd_accept_demotion`, but the
        status reports them too.
        """
        servers = self.observation.servers
        others = [report for reports in servers.values() for report in reports.values()]
        return all_obstacles(
            client, servers[client.name], self.reading, ~Successor(0), others=others
        )

    def advise_update(self, first: str = "") -> Remedy:
        """Return the advice to update this stack, after the step `first` if one is given."""
        up = make_runnable(UP, self.observation.cluster, self.stack)
        if first:
            return Remedy("{first}; then run {up}", first=first, up=up)
        return Remedy("run {up}", up=up)
