"""Which Patroni scopes get their files from an update, and which certificates stay valid.

An update writes (delivers) the files of each client that has `hosts`. When it revokes such a
client's certificate, it keeps the certificate valid until those hosts use a new one, the
*successor*.
"""

from etcd_component.advice.clients import PATRONI
from etcd_component.model import Client
from etcd_component.plan.pki.revocations import serials_of
from etcd_component.plan.types import ClusterPlan


def delivering_clients(plan: ClusterPlan, prefix: str) -> list[Client]:
    """Return the Patroni clients with `hosts` whose key prefix covers a scope's `prefix`.

    Return an empty list if a client without `hosts` covers the scope with a longer prefix than
    theirs.
    """
    clients = plan.cluster.settings.clients
    covering = [c for c in clients if c.kind == PATRONI and prefix.startswith(c.permission.key)]
    closest = max(covering, key=lambda c: (len(c.permission.key), bool(c.delivery)), default=None)
    return [each for each in covering if each.delivery] if closest and closest.delivery else []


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
