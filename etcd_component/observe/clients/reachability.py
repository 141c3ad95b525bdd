"""The last check before voters leave: which voters each database server can reach.

Patroni's keys are read too, because they show which server is the primary.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

from etcd_component.model import Delivery
from etcd_component.observe.clients import client_servers, known_members
from etcd_component.plan.delivery import login_verdicts, reachability
from etcd_component.plan.delivery.reachability_types import RemovalCheck
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.patroni.types import Departure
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
    reports = _probe(plan, deliveries, tuple(voters.values()))
    # Read the keys after the connection tests, because the primary may change while those tests
    # wait for a server that does not answer.
    reading = read_scopes()
    prefixes = {each.name: each.permission.key for each in login_verdicts.patroni_clients(plan)}
    seen = reachability.judge(LoginsView(reading, reports=reports, prefixes=prefixes), voters)
    seen = seen.excluding(plan.cluster.settings.accept_demotion)
    unread = reachability.find_unread_scopes(plan, reading)
    if not (unread or seen.unchecked or any(e.failures or e.unlisted for e in seen.reaches)):
        return RemovalCheck(reachability.removal_step(removal, ()), seen, {})
    leaving = {each.name: each.node for each in plan.leaving if each.name in removal.going}
    endpoints = known_members.ask_members(plan, {**removal.others, **leaving})
    serving = {name for each in endpoints.values() for name in each.serving}
    down = voters.keys() - serving if endpoints else set()
    step = reachability.removal_step(removal, down)
    return RemovalCheck(step, seen.without(down), endpoints, unread, reading.doubt)


def _probe(
    plan: ClusterPlan, deliveries: Mapping[str, Delivery], endpoints: tuple[str, ...]
) -> reachability.Reports:
    hosted = []
    for client in login_verdicts.patroni_clients(plan):
        bundle, delivery = client_servers.recorded_bundle(plan, client), deliveries[client.name]
        former_names = plan.delivery.former_names(client.name)
        asked = request(bundle, delivery, LOOK, name=client.name, former_names=former_names)
        hosted.append(servers.HostedClient(replace(client, delivery=delivery), asked))
    return servers.observe(hosted, tries_login=False, voters=endpoints)
