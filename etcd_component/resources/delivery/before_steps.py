"""Deliver credentials to each Patroni whose login would fail after a restart of etcd.

The delivery runs before the update's steps (its Pulumi resources), because a step may restart etcd
and so invalidate Patroni's auth token.

A delivery writes a client's files on its servers and reloads its programs. Only files that the
state has recorded are delivered here, so this delivery waits for no Output and advances no
credential rotation.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace

from etcd_component.model import Client
from etcd_component.plan.delivery.login_verdicts import Trial, patroni_clients
from etcd_component.plan.delivery.verification import Successor
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.delivery.deployer import ClientOnServer, Deployer, Payload
from etcd_component.resources.engine import run
from etcd_component.resources.messages import display
from etcd_component.shared.protocol.delivery import DeliveryReport
from etcd_component.status.collect.visit import Visit
from etcd_component.text.words import some_of

_Look = Callable[[Sequence[Client]], dict[str, dict[str, DeliveryReport]]]
_NOT_RELOADED = "It was not reloaded, because that failed on a replica"


def redeliver(
    plan: ClusterPlan, seen: LoginsView, trials: Sequence[Trial], visit: Visit, look: _Look
) -> LoginsView:
    """Deliver the recorded files to the servers of `trials`, and reload Patroni there.

    `trials` are the tests of Patroni's stored logins that call for a correction. Return `seen`,
    updated with what `look` finds on those servers afterwards and with any errors of the delivery.
    """
    places = {ClientOnServer(each.client, each.address) for each in trials}
    deployer = _deliver(plan, seen, places, visit)
    # Check all Patroni clients of these servers, and not only the clients in `trials`. If a request
    # omits a client, the server assumes that this client was renamed to one in the request.
    clients = [
        _limit_to_servers({at.address for at in places}, each) for each in patroni_clients(plan)
    ]
    again = look(clients)
    reports = {client: {**each} for client, each in seen.reports.items()}
    for place in places:
        before, now = (each[place.client][place.address] for each in (seen.reports, again))
        skipped = _NOT_RELOADED if place in deployer.spared else ""
        reports[place.client][place.address] = replace(
            now if _supersedes(now, before) else before,
            error=deployer.reports[place].error or now.error or skipped,
        )
    return replace(seen, reports=reports, is_corrected=True)


def _deliver(
    plan: ClusterPlan, seen: LoginsView, places: set[ClientOnServer], visit: Visit
) -> Deployer:
    payloads = [
        Payload(e, seen.bundles[e.name], plan.delivery.former_names(e.name), Successor.LOGIN)
        for e in plan.delivery.clients
    ]
    accepted = plan.cluster.settings.accept_demotion
    if seen.is_cure:
        # This update may clear an alarm that stops writes, so it goes ahead even if a login fails,
        # and it invalidates Patroni's auth tokens. Normally a primary is not reloaded after a
        # replica's reload has failed, so that it keeps its working token. Here it would lose that
        # token anyway, and needs the new login. So treat every scope's demotion as accepted, which
        # makes `Deployer` reload each primary regardless of its replicas.
        accepted = tuple(each.prefix for each in seen.reading.scopes)
    deployer = Deployer(visit, lambda: seen.reading, accepted, payloads)
    display.progress(f"Correcting the login of Patroni on {_addresses(places)}")
    run.current().has_acted = True

    def limited(payload: Payload) -> Payload:
        addresses = {at.address for at in places if at.client == payload.client.name}
        return replace(payload, client=_limit_to_servers(addresses, payload.client))

    deployer.deliver(map(limited, payloads))
    done = {"delivered the files of the last update to": deployer.written}
    done["reloaded Patroni on"] = deployer.reloaded
    if parts := [f"{action} {_addresses(at)}" for action, at in done.items() if at]:
        display.summary(f"Cluster {plan.cluster.name}: first {' and '.join(parts)}.")
    return deployer


def _supersedes(now: DeliveryReport, before: DeliveryReport) -> bool:
    """Return whether the new report replaces the previous report.

    The new report must have tried the same members. A member's rejection of the login counts until
    that member has answered again.
    """
    tried = {each.member for each in now.stored_logins}
    answered = {each.member for each in now.stored_logins if each.is_rejected or not each.error}
    return all(e.member in (answered if e.is_rejected else tried) for e in before.stored_logins)


def _limit_to_servers(addresses: Collection[str], client: Client) -> Client:
    assert client.delivery
    servers = tuple(each for each in client.delivery.servers if each.address in addresses)
    return replace(client, delivery=replace(client.delivery, servers=servers))


def _addresses(places: set[ClientOnServer]) -> str:
    return some_of(sorted({each.address for each in places}))
