"""The users, roles and clients that are created, changed and removed, and changed passwords."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.etcd_api.auth import declared_name
from etcd_component.model import Cluster
from etcd_component.plan.access import (
    changed_passwords,
    switches_pruning,
    switching_clients,
)
from etcd_component.preview.changes.phrases import sentence
from etcd_component.render import desired_state
from etcd_component.state.records.cluster import ClusterRecord

_Key = tuple[str, str]
"""`user` or `role`, and its name."""


def changes(
    previous: ClusterRecord, cluster: Cluster, *, is_adoption: bool = False
) -> Iterator[str]:
    """A sentence for each kind of change to users, roles and clients of an existing cluster."""
    document = previous.declared
    before = _entries(document)
    after = _entries(desired_state.cluster_document(cluster))
    clients = {client.name for client in cluster.settings.clients}
    for client in switching_clients(previous, cluster):
        yield f"client {client.name} logs in by {client.login} from now on"
    if created := [key for key in after if key not in before]:
        verb = "<is|are> created, or taken over" if is_adoption else "<is|are> created"
        yield sentence(_named(created, clients), verb)
    if changed := [key for key in after if key in before and before[key] != after[key]]:
        yield sentence(_named(changed, clients), "get<s|> other permissions")
    if removed := [key for key in before if key not in after]:
        yield sentence(
            _named(removed, {*_clients_of(before), *document.get("clients", ())}),
            "<is|are> removed",
        )
    if owners := [f"{user}'s" for user in changed_passwords(previous, cluster)]:
        yield sentence(owners, "<password changes|passwords change>")
    if switches_pruning(previous, cluster):
        removes = cluster.settings.unmanaged_access == "remove"
        action = "removed" if removes else "only reported from now on"
        yield Text(
            "unmanaged users and roles are {action} ({etcd_unmanaged_access})", action=action
        )


def _entries(document: Mapping[str, Any]) -> dict[_Key, Any]:
    """The roles of each user, and the permissions of each role."""
    users = {
        ("user", declared_name(name)): roles for name, roles in document.get("users", {}).items()
    }
    return users | {("role", name): each for name, each in document.get("roles", {}).items()}


def _clients_of(entries: Mapping[_Key, Any]) -> set[str]:
    """The names that are both a user and its only role."""
    roles = (name for kind, name in entries if kind == "role")
    return {name for name in roles if entries.get(("user", name)) == [name]}


def _named(keys: Sequence[_Key], clients: set[str]) -> list[str]:
    """Sorted by kind: clients, roles, users. A client stands for its user and its role."""
    unique = dict.fromkeys(("client" if name in clients else kind, name) for kind, name in keys)
    return [f"{kind} {name}" for kind, name in sorted(unique, key=lambda key: key[0])]
