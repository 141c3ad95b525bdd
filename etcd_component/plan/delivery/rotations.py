"""The plan of credential rotations, for the clients that have `hosts`.

When an edit retires a client's login or certificate, a rotation *holds* it: the credential stays
valid until the client's servers (its `hosts`) use the new one. The *successors* are the clients
with the new credentials: the client itself, or the clients that replace it.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.clients import PATRONI, VIP_MANAGER
from etcd_component.etcd_api.auth import CERT_SUFFIX
from etcd_component.model import Client, Cluster, Permission
from etcd_component.model.rbac import Kind
from etcd_component.plan.delivery.lasting_access import access_to_end
from etcd_component.plan.delivery.types import CredentialRotation, CredentialRotations, DeliveryPlan
from etcd_component.plan.pki.revocations import serials_of
from etcd_component.plan.pki.types import RevocationPlan
from etcd_component.shared.access.hold import Hold
from etcd_component.state.records.cluster import ClusterRecord


def build_plan(
    previous: ClusterRecord, cluster: Cluster, revocations: RevocationPlan
) -> DeliveryPlan:
    """Return the delivery plan, with this edit's rotations added to the recorded ones.

    No edit ends a recorded rotation. It ends only when an update, after writing the clients' files,
    releases the held credentials.
    """
    clients = tuple(each for each in cluster.settings.clients if each.delivery)
    recorded = previous.access.rotations
    revoked = _serials(previous, revocations.labels).union(*revocations.ended.values())
    newly_revoked = revoked - _revoked_before(previous)
    unfinished = []
    for former in _former_clients(previous, clients):
        name = former.client
        successors = tuple(each.name for each in _successors(previous, cluster, former))
        # Without a successor, start no rotation. But keep holding a client that is part of an
        # unfinished rotation: its servers may have the former or the new login, so no check could
        # tell whether they are cut off.
        if not (successors or recorded.for_client(name) or recorded.waiting_for(name)):
            continue
        serials = Hold(serials=tuple(previous.pki.issued_to(name).serials & newly_revoked))
        if hold := former.hold | serials | _retired_login(previous, cluster, name):
            passwords = previous.access.possible_passwords(name) if name in hold.users else ()
            unfinished.append(
                replace(former, hold=hold, successors=successors, passwords=passwords)
            )
    rotations = CredentialRotations(tuple(unfinished), recorded.number + bool(unfinished))
    users = frozenset(each.name for each in cluster.all_users if each.name in rotations.hold.users)
    return DeliveryPlan(clients, rotations, frozenset(revoked & {*rotations.hold.serials}), users)


def recorded_access_to_end(previous: ClusterRecord) -> dict[str, Hold]:
    """Return `access_to_end` for each rotation that the last update left open, by client."""
    # After an interrupted update, only the new certificate shows that a password login was to end.
    replaced = {name for name, each in previous.pki.clients.items() if each.login == "certificate"}
    recorded, users = previous.pki.revocations, {*previous.declared.get("users", ())} - replaced
    revoked = _serials(previous, recorded.labels).union(*recorded.ended.values())
    rotations = previous.access.rotations.unfinished
    return {each.client: access_to_end(each, users, revoked) for each in rotations}


def recorded_clients(previous: ClusterRecord) -> dict[str, tuple[Kind, str]]:
    """Return the kind and the key or prefix of each client of the last complete update, by name."""
    declared, found = previous.declared, {}
    for name, kind in declared.get("clients", {}).items():
        keys = (Permission(*each).key for each in declared["roles"].get(name, ()))
        found[name] = kind, next(keys, "")
    return found


def _former_clients(previous: ClusterRecord, clients: Sequence[Client]) -> list[CredentialRotation]:
    """Return a rotation for each client that a server may use: the recorded or an empty one.

    `previous.declared` lacks the clients that an interrupted update has created, so also take
    clients from the recorded roles and rotations, and from the configuration.
    """
    recorded = previous.access.rotations.unfinished
    known = dict(_find_half_created(previous, clients))
    known |= {each.name: (each.kind, each.permission.key) for each in clients}
    known |= {name: (each.kind, each.keys) for each in recorded for name in each.successors}
    known |= recorded_clients(previous)
    empty = {
        name: CredentialRotation(name, kind, keys, Hold()) for name, (kind, keys) in known.items()
    }
    found = empty | {each.client: each for each in recorded}
    return [found[name] for name in sorted(found)]


def _find_half_created(
    previous: ClusterRecord, clients: Sequence[Client]
) -> Iterator[tuple[str, tuple[Kind, str]]]:
    """Yield name, kind and key prefix of each client that an interrupted update may have made.

    The state then has the client's role but not its kind. So assume the kind of a newly declared
    client with the same access to overlapping keys. Prefer Patroni, whose rotation has the
    strictest checks.
    """
    new = [each for each in clients if each.name not in previous.declared.get("clients", ())]
    for name, grants in previous.access.managed.get("role", {}).items():
        if not grants or name not in previous.pki.clients:
            continue
        access, _, keys, *_ = tuple(grants[0])
        kinds = [c.kind for c in new if c.permission.access == access and _overlaps(c, keys)]
        if kinds:
            yield name, (max(kinds, key=lambda kind: kind == PATRONI), keys)


def _overlaps(client: Client, keys: str) -> bool:
    return keys.startswith(client.permission.key) or client.permission.key.startswith(keys)


def _successors(
    previous: ClusterRecord, cluster: Cluster, former: CredentialRotation
) -> Iterator[Client]:
    """Yield the client itself if it stays, and otherwise the clients that take over its keys.

    A successor may have only a part of the keys, as when a client for a whole namespace is split
    into one for each scope.
    """
    clients = cluster.settings.clients
    if same := [each for each in clients if each.name == former.client]:
        yield from (each for each in same if each.delivery)
        return
    alike = [each for each in clients if each.delivery and each.kind == former.kind]
    established = {*previous.declared.get("clients", ())} - {*former.successors}
    covering = [each for each in alike if former.keys.startswith(each.permission.key)]
    related = [each for each in alike if _overlaps(each, former.keys)]
    new = [each for each in related if each.name not in established]
    # For Patroni and vip-manager, any client with overlapping keys can take over, but a new one
    # that covers all keys is preferred. For other kinds only new clients count, because an existing
    # client may be another program that merely shares the keys.
    if former.kind not in {PATRONI, VIP_MANAGER} or any(each in covering for each in new):
        yield from new
    else:
        yield from related


def _retired_login(previous: ClusterRecord, cluster: Cluster, client: str) -> Hold:
    """Return a hold of the client's users that are removed or get a new password.

    The hold also covers the roles of these users that the edit removes.
    """
    before = previous.declared.get("users", {})
    existing = {
        *before,
        *previous.access.applied_passwords,
        *previous.access.managed.get("user", ()),
    }
    if previous.pki.issued_to(client).login == "certificate":
        existing.add(client + CERT_SUFFIX)
    users = (existing & {client, client + CERT_SUFFIX}) - {u.name for u in cluster.all_users}
    if _gets_password(previous, cluster, client):
        users.add(client)
    roles = {role for user in users for role in before.get(user, [client])}
    removable = {client, *previous.declared.get("roles", ())}
    return Hold(tuple(users), tuple((roles & removable) - {r.name for r in cluster.all_roles}))


def _gets_password(previous: ClusterRecord, cluster: Cluster, name: str) -> bool:
    """Return whether a client's password changes. Without authentication, none is in use."""
    record = previous.access
    client = next((each for each in cluster.settings.clients if each.user.name == name), None)
    if client is None or name not in record.applied_passwords or previous.adoption.is_auth_off:
        return False
    wanted = client.password or record.generated_passwords.get((name, client.password_generation))
    return wanted != record.applied_passwords[name]


def _revoked_before(previous: ClusterRecord) -> set[str]:
    lists = [{*(previous.instance(name).revoked or ())} for name in previous.present]
    installed = _serials(previous, set.intersection(*lists) if lists else ())
    return installed.union(*previous.pki.revocations.ended.values())


def _serials(previous: ClusterRecord, labels: Iterable[str]) -> set[str]:
    return {serial for label in labels for serial in serials_of(previous.pki, label)}
