"""The users, roles and clients that are created, changed and removed, and changed passwords."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from etcd_component.model import Cluster
from etcd_component.model.words import join_words
from etcd_component.plan.access import new_passwords, recorded, switches_pruning
from etcd_component.render import desired_state
from etcd_component.state.last_update import LastUpdate

_Document = Mapping[str, Any]


def changes(previous: LastUpdate, cluster: Cluster) -> Iterator[str]:
    """A sentence for each kind of change to users, roles and clients of an existing cluster."""
    before = recorded(previous, cluster)
    after = desired_state.cluster_document(cluster)
    clients = {client.name for client in cluster.settings.clients}
    for singular, plural, names in (
        ("is created", "are created", _only_in_first(after, before, clients)),
        ("gets other permissions", "get other permissions", _differing(before, after, clients)),
        ("is removed", "are removed", _only_in_first(before, after, _clients_of(before))),
    ):
        if names:
            yield f"{join_words(names)} {plural if names[1:] else singular}"
    if changed := [f"{user}'s" for user in new_passwords(previous, cluster)]:
        yield f"{join_words(changed)} {'passwords change' if changed[1:] else 'password changes'}"
    if switches_pruning(previous, cluster):
        removes = cluster.settings.unmanaged_access == "remove"
        action = "removed" if removes else "only reported from now on"
        yield f"unmanaged users and roles are {action} (etcd_unmanaged_access)"


def _clients_of(document: _Document) -> set[str]:
    """The names that are both a user and its only role."""
    roles = document.get("roles", {})
    return {
        name
        for name, user_roles in document.get("users", {}).items()
        if user_roles == [name] and name in roles
    }


def _only_in_first(first: _Document, second: _Document, clients: set[str]) -> list[str]:
    """The names in the first document that are missing in the second."""
    users, roles = (
        [name for name in first.get(kind, {}) if name not in second.get(kind, {})]
        for kind in ("users", "roles")
    )
    return _named(users, roles, clients)


def _differing(before: _Document, after: _Document, clients: set[str]) -> list[str]:
    users, roles = (
        [
            name
            for name, value in after.get(kind, {}).items()
            if name in before.get(kind, {}) and before[kind][name] != value
        ]
        for kind in ("users", "roles")
    )
    return _named(users, roles, clients)


def _named(users: Sequence[str], roles: Sequence[str], clients: set[str]) -> list[str]:
    both = dict.fromkeys([*users, *roles])
    return [
        *(f"client {name}" for name in both if name in clients),
        *(f"role {name}" for name in roles if name not in clients),
        *(f"user {name}" for name in users if name not in clients),
    ]
