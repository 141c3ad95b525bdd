"""Which Patroni scopes get their files from an update, and which certificates stay valid.

An update writes (delivers) the files of each client that has `hosts`. When it revokes such a
client's certificate, it keeps the certificate valid until those hosts use a new one, the
*successor*.
"""

from collections.abc import Iterable

from etcd_component.advice.clients import PATRONI
from etcd_component.model import Client
from etcd_component.plan.pki.revocations import serials_of
from etcd_component.plan.types import ClusterPlan


def delivering_clients(plan: ClusterPlan, prefix: str) -> list[Client]:
    """Return the Patroni clients with `hosts` that deliver the files of the scope at `prefix`."""
    clients = plan.cluster.settings.clients
    covering = [c for c in clients if c.kind == PATRONI and prefix.startswith(c.permission.key)]
    hosted = [each for each in covering if each.delivery]
    keys = (each.permission.key for each in hosted)
    return hosted if is_delivered(prefix, keys, copied_prefixes(plan)) else []


def is_delivered(prefix: str, hosted: Iterable[str], copied: Iterable[str]) -> bool:
    """Return whether a client with `hosts` covers a scope, and none without does so more closely.

    `hosted` and `copied` are the key prefixes of Patroni's clients with and without `hosts`.
    """
    closest = max(filter(prefix.startswith, hosted), key=len, default=None)
    return closest is not None and all(
        len(each) <= len(closest) for each in copied if prefix.startswith(each)
    )


def copied_prefixes(plan: ClusterPlan) -> list[str]:
    """Return the key prefixes of Patroni's clients without `hosts`."""
    clients = plan.cluster.settings.clients
    return [each.permission.key for each in clients if each.kind == PATRONI and not each.delivery]


def successors(plan: ClusterPlan, name: str) -> list[Client]:
    """Return the clients with `hosts` that have this name, or replace the client that had it."""
    rotation = plan.delivery.rotations.for_client(name)
    names = {name, *(rotation.successors if rotation else ())}
    return [each for each in plan.delivery.clients if each.name in names]


def kept_certificates(plan: ClusterPlan) -> dict[str, str]:
    """Return the clients with `hosts` that keep their certificate, by its serial number."""
    return {
        plan.previous.pki.issued_to(each.name).current: each.name
        for each in plan.delivery.clients
        if not plan.pki.certificates.clients[each.name].reissue
    }


def unprotected_serials(plan: ClusterPlan, label: str) -> list[str]:
    """Return the serial numbers that a revocation entry revokes without waiting for a successor."""
    revocations = plan.pki.revocations
    ended = {each: revocations.ended[name] for name, each in revocations.ended_labels.items()}
    protected = {*plan.delivery.hold.serials} - kept_certificates(plan).keys()
    serials = ended.get(label) or serials_of(plan.previous.pki, label)
    return [each for each in serials if each not in protected]


def serials_revoked_at_once(plan: ClusterPlan) -> dict[str, str]:
    """Return the serial numbers that the new entries revoke without waiting for a successor.

    Each maps to the name of its client, which is empty if unknown.
    """
    clients, revocations = plan.previous.pki.clients, plan.pki.revocations
    holders = {serial: name for name, each in clients.items() for serial in each.serials}
    labels = (*(revocations.ended_labels[name] for name in revocations.ending), *revocations.added)
    serials = (serial for label in labels for serial in unprotected_serials(plan, label))
    return {serial: holders.get(serial, "") for serial in serials}


def new_servers(plan: ClusterPlan, client: Client) -> list[str]:
    """Return the addresses in a client's `hosts` that the last update did not have."""
    previous = plan.previous.deliveries.get(client.name)
    known = {each.address for each in previous.servers} if previous else set()
    servers = client.delivery.servers if client.delivery else ()
    return [each.address for each in servers if each.address not in known]
