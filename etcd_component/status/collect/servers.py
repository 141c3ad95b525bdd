"""Inspection of the machines that run etcd's clients, such as database servers.

A client lists these servers in `hosts`. Each server receives the files that the state has for the
client, and reports how its own files differ.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from etcd_component.model import Client, Login, resource_names
from etcd_component.render.client_files import ClientBundle
from etcd_component.render.delivery import request
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.protocol.delivery import LOOK, DeliveryReport, DeliveryRequest
from etcd_component.state.clusters import clients
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.status.collect.visit import visit

ServerReports = Mapping[str, Mapping[str, DeliveryReport]]
"""The servers' reports, by client name and then by server address."""


@dataclass(frozen=True, slots=True)
class HostedClient:
    """A client with `hosts`, and the request that compares a server with its declared files."""

    client: Client
    request: DeliveryRequest


def hosted_clients(record: ClusterRecord) -> Iterator[HostedClient]:
    """Yield the clients with `hosts` whose user and certificate an update has created."""
    for client in clients(record, {}) if record.deliveries else ():
        if not (delivery := record.deliveries.get(client.name)):
            continue
        bundle = ClientBundle(
            record.name,
            client.user.name,
            client.kind,
            client.permission.key,
            record.endpoints,
            record.access.applied_passwords.get(client.name, ""),
            record.pki.bundle,
            *record.pki.certificate(resource_names.client(record.name, client.name)).identity,
        )
        former = {each.client for each in record.access.rotations.waiting_for(client.name)} - {
            client.name
        }
        yield HostedClient(
            replace(client, delivery=delivery),
            request(bundle, delivery, LOOK, former_names=tuple(sorted(former))),
        )


def observe(
    hosted: Iterable[HostedClient], *, tries_login: bool = True, voters: tuple[str, ...] = ()
) -> ServerReports:
    """Inspect all servers in parallel, with one SSH login for all clients of a server.

    Each server also tests whether it can reach `voters`, which are given as `host:port`.
    """
    asked: dict[tuple[str, Login], list[DeliveryRequest]] = {}
    found: dict[str, dict[str, DeliveryReport]] = {}
    for each in hosted:
        found[each.client.name] = {}
        wanted = replace(each.request, tries_login=tries_login, probed_endpoints=voters)
        for server in each.client.delivery.servers if each.client.delivery else ():
            asked.setdefault((server.address, server.login), []).append(wanted)
    answers = for_each(lambda server: visit(server[1], asked[server]), asked)
    for ((address, _), requests), reports in zip(asked.items(), answers, strict=True):
        for sent, report in zip(requests, reports, strict=True):
            found[sent.client][address] = report
    return found
