"""Whether an update changes users, roles or passwords. Pure."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from etcd_component.etcd_api.auth import CERT_SUFFIX, NO_END, declared_name
from etcd_component.model import ROOT, Client, Cluster, Permission
from etcd_component.plan import root_password
from etcd_component.render import desired_state
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord


def is_changed(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether it changes any of them. Configured passwords are not compared."""
    before, after = previous.declared, desired_state.cluster_document(cluster)
    differs = any(before.get(kind, {}) != after[kind] for kind in ("users", "roles"))
    return differs or switches_pruning(previous, cluster) or bool(new_passwords(previous, cluster))


def switches_pruning(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether `etcd_unmanaged_access` changes."""
    prunes = previous.access.prunes
    return prunes != (cluster.settings.unmanaged_access == "remove")


def switching_clients(previous: ClusterRecord, cluster: Cluster) -> list[Client]:
    """The clients that change from a password to a login by certificate, or back."""
    users = {*previous.declared.get("users", ())}
    return [
        client
        for client in cluster.settings.clients
        if users & ({client.name, client.name + CERT_SUFFIX} - {client.user.name})
    ]


def ended_cert_logins(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """The clients that have logged in by certificate, and are removed or get a password."""
    gone = {*previous.declared.get("users", ())}
    gone -= {user.name for user in cluster.all_users}
    return [declared_name(name) for name in sorted(gone) if name.endswith(CERT_SUFFIX)]


def new_passwords(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """The existing users that get the password of another generation, root first."""
    users = previous.declared.get("users", ())
    root = cluster.settings.root_password_generation
    may_change = root > 1 and not root_password.is_repeated(previous, cluster)
    # An interrupted update has recorded root's new password, and not set it.
    is_unset = Operation.PASSWORD_ROTATION in previous.under_way
    changes_root = may_change and (is_unset or root not in previous.access.root_passwords)
    new = [
        user.name
        for user in cluster.all_users
        if user.has_password
        and user.password is None
        and user.name in users
        and (user.name, user.password_generation) not in previous.access.generated
    ]
    return ["root", *new] if changes_root else new


def changed_passwords(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """`new_passwords`, and the users with another configured one, if the state reveals that."""
    configured = (
        user.name
        for user in cluster.all_users
        if user.password
        and previous.access.given_passwords.get(user.name) not in {None, user.password}
    )
    return [*new_passwords(previous, cluster), *configured]


def restricted_users(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """The users that stay, and had a permission that none of their new ones includes."""
    before, after = previous.declared, desired_state.cluster_document(cluster)
    return [
        user
        for user, roles in before.get("users", {}).items()
        if user in after["users"]
        and _loses(_permissions(before, roles), _permissions(after, after["users"][user]))
    ]


def restricts_roles(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether a role loses a permission or is removed. Unmanaged users may have it too."""
    before, after = previous.declared, desired_state.cluster_document(cluster)
    return any(
        _loses(_permissions(before, [role]), _permissions(after, [role]))
        for role in before.get("roles", ())
    )


def _loses(before: Iterable[Permission], after: Iterable[Permission]) -> bool:
    new = [*after]
    return not all(any(_includes(each, former) for each in new) for former in before)


def _permissions(document: Mapping[str, Any], names: Iterable[str]) -> Iterator[Permission]:
    """Those of some roles in a `cluster_document`, with reading and writing apart."""
    roles = {**document.get("roles", {}), ROOT: [["readwrite", "prefix", ""]]}
    for role in names:
        for access, *keys in roles.get(role, ()):
            for each in ("read", "write"):
                if each in access:
                    yield Permission(each, *keys)


def _includes(outer: Permission, inner: Permission) -> bool:
    (first, end), (inner_first, inner_end) = outer.span, inner.span
    # A single key has no end.
    end, inner_end = end or first + b"\0", inner_end or inner_first + b"\0"
    ends_later = end == NO_END or NO_END != inner_end <= end
    return outer.access == inner.access and first <= inner_first and ends_later


def removed(previous: ClusterRecord, cluster: Cluster) -> list[str]:
    """The users and roles that are no longer declared, such as "user app"."""
    before, after = previous.declared, desired_state.cluster_document(cluster)
    return [
        f"{kind} {name}"
        for kind in ("user", "role")
        for name in before.get(f"{kind}s", ())
        if name not in after[f"{kind}s"]
    ]
