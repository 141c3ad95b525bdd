"""The delivery before the steps, to each Patroni that could not log in after a restart.

It brings only what the state has recorded, so it waits for no Output and advances no rotation.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

from etcd_component.model.words import some_of
from etcd_component.plan.delivery.stored_logins import LivePatroni
from etcd_component.plan.delivery.verification import Successor
from etcd_component.plan.observations import LoginsView
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.delivery.deployer import ClientOnServer, Deployer, Payload
from etcd_component.resources.engine import run
from etcd_component.resources.messages import display
from etcd_component.shared.protocol.delivery import DeliveryReport
from etcd_component.status.collect import visit

_Look = Callable[[ClusterPlan, LoginsView], dict[str, dict[str, DeliveryReport]]]
_SPARED = "It was not reloaded, because that failed on a replica"


def mend(
    plan: ClusterPlan, seen: LoginsView, patronis: Sequence[LivePatroni], look: _Look
) -> LoginsView:
    """Deliver and reload. Return what `look` finds afterwards, with the errors of the delivery."""
    places = {ClientOnServer(each.client, each.address) for each in patronis}
    payloads = [
        Payload(e, seen.bundles[e.name], plan.delivery.former_names(e.name), Successor.LOGIN)
        for e in plan.delivery.clients
    ]
    accepted = plan.cluster.settings.accept_demotion
    if seen.is_recovery:
        # The tokens end anyway, so a primary needs its reload even if that of a replica fails.
        accepted = tuple(each.scope.prefix for each in patronis)
    deployer = Deployer(visit.visit, lambda: seen.reading, accepted, payloads)
    display.progress(f"Mending the login of Patroni on {_addresses(places)}")
    run.current().has_acted = True
    deployer.deliver(_only_to(places, each) for each in payloads)
    done = {"delivered the files of the last update to": deployer.written}
    done["reloaded Patroni on"] = deployer.reloaded
    if parts := [f"{action} {_addresses(at)}" for action, at in done.items() if at]:
        display.summary(f"Cluster {plan.cluster.name}: first {' and '.join(parts)}.")
    reports = look(plan, seen)
    for place in places:
        before, now = (each[place.client][place.address] for each in (seen.reports, reports))
        error = deployer.reports[place].error or now.error or _SPARED * (place in deployer.spared)
        reports[place.client][place.address] = replace(
            now if _is_conclusive(now) else before, error=error
        )
    return replace(seen, reports=reports, is_mended=True)


def _is_conclusive(report: DeliveryReport) -> bool:
    """Silence does not take back a fault that was seen."""
    logins = report.stored_logins
    return bool(logins) and all(each.is_rejected or not each.error for each in logins)


def _only_to(places: set[ClientOnServer], payload: Payload) -> Payload:
    client, delivery = payload.client, payload.client.delivery
    assert delivery
    servers = tuple(each for each in delivery.servers if (client.name, each.address) in places)
    return replace(payload, client=replace(client, delivery=replace(delivery, servers=servers)))


def _addresses(places: set[ClientOnServer]) -> str:
    return some_of(sorted({each.address for each in places}))
