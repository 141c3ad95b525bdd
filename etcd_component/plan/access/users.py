"""The users, roles and passwords that an update changes."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from etcd_component.etcd_api.auth import CERT_SUFFIX, NO_END, declared_name
from etcd_component.model import ROOT, Client, Cluster, Permission
from etcd_component.plan.access import removed_access
from etcd_component.plan.access.types import (
    AccessEntry,
    AccessPlan,
    CertLoginsPlan,
    RootPasswordPlan,
)
from etcd_component.render import desired_state
from etcd_component.render.access import permission_words
from etcd_component.state.records.cluster import ClusterRecord

_Document = Mapping[str, Any]
"""The users and roles, as `desired_state.cluster_document` builds them."""


def build_plan(
    previous: ClusterRecord, cluster: Cluster, root: RootPasswordPlan, logins: CertLoginsPlan
) -> AccessPlan:
    """Compare the declared users, roles and clients with those of the last update."""
    before, after = previous.declared, desired_state.cluster_document(cluster)
    old, new, clients = _entries(before), _entries(after), after["clients"]
    generated, given = _newly_generated(previous, cluster), previous.access.given_passwords
    configured = {user.name: user.password for user in cluster.all_users if user.password}
    edited = [
        name for name, password in configured.items() if given.get(name) not in {None, password}
    ]
    switches_pruning = previous.access.prunes != (cluster.settings.unmanaged_access == "remove")
    differs = any(before.get(kind, {}) != after[kind] for kind in ("users", "roles"))
    differs = differs or _has_other_grants(previous, cluster)
    dropped = tuple(_find_dropped(previous, after))
    former = (
        AccessEntry(kind, declared_name(name) if kind == "user" else name) for kind, name in dropped
    )
    return AccessPlan(
        root=root,
        cert_logins=logins,
        turns_on_auth=cluster.settings.requires_login and previous.adoption.is_auth_off,
        created=_group_by_client((each for each in new if each not in old), clients),
        changed=_group_by_client(
            (each for each in new if each in old and old[each] != new[each]), clients
        ),
        removed=_group_by_client((each for each in former if each not in new), _clients(before)),
        dropped=dropped,
        removals=removed_access.build_plan(previous, cluster, dropped),
        switching_clients=tuple(_switching_clients(before, cluster)),
        password_changes=(*generated, *edited),
        has_uncompared_passwords=any(given.get(name) is None for name in configured),
        restricted_users=tuple(_restricted_users(before, after)),
        restricts_roles=any(
            _loses_permissions(_permissions(before, [role]), _permissions(after, [role]))
            for role in before.get("roles", ())
        ),
        switches_pruning=switches_pruning,
        has_changes=differs or switches_pruning or root.changes or bool(generated or dropped),
    )


def is_half_applied(previous: ClusterRecord) -> bool:
    """Return whether an unfinished update may have changed users, roles or passwords in etcd.

    If so, an update that reverts the edit must change etcd too.
    """
    access, users = previous.access, previous.declared.get("users", {})
    roles = {
        name: [[*permission_words(Permission(*each))] for each in permissions]
        for name, permissions in previous.declared.get("roles", {}).items()
    }
    has_other_grants = any(
        grants not in (None, declared.get(name))
        for kind, declared in (("user", users), ("role", roles))
        for name, grants in access.managed.get(kind, {}).items()
    )
    has_other_passwords = any(
        name not in users or access.given_passwords.get(name, password) != password
        for name, password in access.applied_passwords.items()
    )
    has_two_generations = len(access.generated) > len({name for name, _ in access.generated})
    is_held = any(each.hold.users for each in access.rotations.unfinished)
    return has_other_grants or has_other_passwords or has_two_generations or is_held


def _entries(document: _Document) -> dict[AccessEntry, Any]:
    """Return the roles of each user, and the permissions of each role."""
    users, roles = document.get("users", {}), document.get("roles", {})
    return {
        **{AccessEntry("user", declared_name(name)): each for name, each in users.items()},
        **{AccessEntry("role", name): each for name, each in roles.items()},
    }


def _clients(document: _Document) -> Collection[str]:
    """Return the names of the clients.

    A state that lists none, as that of release 0.2, has each as a user and its only role.
    """
    if "clients" in document:
        return {*document["clients"]}
    entries, roles = _entries(document), document.get("roles", ())
    return {name for name in roles if entries.get(AccessEntry("user", name)) == [name]}


def _group_by_client(
    entries: Iterable[AccessEntry], clients: Collection[str]
) -> tuple[AccessEntry, ...]:
    """Replace the user and the role of each client with that client, and sort by kind."""
    merged = (
        AccessEntry("client", each.name) if each.name in clients else each for each in entries
    )
    return tuple(sorted(dict.fromkeys(merged), key=lambda each: each.kind))


def _find_dropped(previous: ClusterRecord, after: _Document) -> Iterator[AccessEntry]:
    for kind in ("user", "role"):
        listed = previous.declared.get(f"{kind}s", ())
        for name in dict.fromkeys((*listed, *previous.access.managed.get(kind, ()))):
            if name not in after[f"{kind}s"]:
                yield AccessEntry(kind, name)


def _has_other_grants(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Return whether the state has other grants for a user or role than the configuration.

    Each user and role has its own Pulumi resource, which an interrupted update may have changed.
    """
    users, roles = (previous.access.managed.get(kind, {}) for kind in ("user", "role"))
    return any(
        users.get(user.name) not in (None, [*user.roles]) for user in cluster.all_users
    ) or any(
        roles.get(role.name) not in (None, [[*permission_words(p)] for p in role.permissions])
        for role in cluster.all_roles
    )


def _switching_clients(before: _Document, cluster: Cluster) -> Iterator[Client]:
    users = {*before.get("users", ())}
    for client in cluster.settings.clients:
        if users & ({client.name, client.name + CERT_SUFFIX} - {client.user.name}):
            yield client


def _newly_generated(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """Return the existing users for which the update generates a password."""
    return [
        user.name
        for user in cluster.all_users
        if user.has_password
        and user.password is None
        and user.name in previous.declared.get("users", ())
        and (user.name, user.password_generation) not in previous.access.generated
    ]


def _restricted_users(before: _Document, after: _Document) -> Iterator[str]:
    for user, former in before.get("users", {}).items():
        roles = after["users"].get(user)
        if roles is not None and _loses_permissions(
            _permissions(before, former), _permissions(after, roles)
        ):
            yield user


def _loses_permissions(before: Iterable[Permission], after: Iterable[Permission]) -> bool:
    new = [*after]
    return not all(any(_includes(each, former) for each in new) for former in {*before} - {*new})


def _permissions(document: _Document, names: Iterable[str]) -> Iterator[Permission]:
    """Yield the permissions of these roles, with `readwrite` split into read and write."""
    roles = {**document.get("roles", {}), ROOT: [["readwrite", "prefix", ""]]}
    for role in names:
        for access, *keys in roles.get(role, ()):
            for each in ("read", "write"):
                if each in access:
                    yield Permission(each, *keys)


def _includes(outer: Permission, inner: Permission) -> bool:
    (first, end), (inner_first, inner_end) = outer.span, inner.span
    # A permission for a single key has no range end, so give it the end of a one-key range.
    end, inner_end = end or first + b"\0", inner_end or inner_first + b"\0"
    ends_later = end == NO_END or NO_END != inner_end <= end
    return outer.access == inner.access and first <= inner_first and ends_later
