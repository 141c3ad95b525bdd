"""The last check before voters leave: which voters each database server can reach.

Patroni's keys are read too, because they show which server is the primary.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from etcd_component.model import Client, Delivery
from etcd_component.observe.clients import client_servers, known_members
from etcd_component.plan.delivery import login_verdicts, reachability
from etcd_component.plan.delivery.reachability_types import RemovalCheck
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni import judge
from etcd_component.plan.patroni.types import Departure
from etcd_component.plan.patroni.unread_keys import declared_prefixes
from etcd_component.plan.types import ClusterPlan
from etcd_component.render.delivery import request
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.shared.protocol.delivery import LOOK
from etcd_component.status.collect import servers


def check_removal(
    plan: ClusterPlan,
    removal: Departure,
    deliveries: Mapping[str, Delivery],
    read_scopes: Callable[[], ScopesReading],
) -> RemovalCheck:
    """Have the servers of Patroni clients test their connections to the voters.

    `deliveries` is keyed by client name.
    """
    voters = reachability.endpoints_before_removal(plan, removal)
    clients = [
        replace(each, delivery=deliveries[each.name])
        for each in login_verdicts.patroni_clients(plan)
    ]
    view = login_verdicts.empty_view(plan, clients, read_scopes())
    reports = _probe(plan, view, clients, tuple(voters.values()))
    # Read the keys again after the connection tests, because the primary may change while those
    # tests wait for a server that does not answer.
    reading, accepted = read_scopes(), plan.cluster.settings.accept_demotion
    seen = reachability.from_probes(replace(view, reading=reading, reports=reports), voters)
    seen = seen.excluding(accepted)
    unread = judge.protected(judge.unread(reading, declared_prefixes(plan)), accepted)
    if not (unread or seen.unchecked or any(e.failures or e.unlisted for e in seen.reaches)):
        return RemovalCheck(removal, seen, {})
    leaving = {each.name: each.node for each in plan.leaving if each.name in removal.going}
    endpoints = known_members.ask_members(plan, {**removal.others, **leaving})
    serving = {name for each in endpoints.values() for name in each.serving}
    down = voters.keys() - serving if endpoints else set()
    step = removal.without(down)  # Removing a voter that is down is a recovery.
    return RemovalCheck(step, seen.without(down), endpoints, unread, reading.doubt)


def _probe(
    plan: ClusterPlan, view: LoginsView, clients: Sequence[Client], endpoints: tuple[str, ...]
) -> reachability.Reports:
    hosted = []
    for client in clients:
        assert client.delivery
        bundle = client_servers.recorded_bundle(plan, client)
        asked = replace(
            request(bundle, client.delivery, LOOK, name=client.name),
            former_names=plan.delivery.former_names(client.name),
            unmatched_hosts=login_verdicts.unmatched_hosts(view, client.permission.key),
        )
        hosted.append(servers.HostedClient(client, asked))
    return servers.observe(hosted, tries_login=False, voters=endpoints)
