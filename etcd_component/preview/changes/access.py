"""Sentences on what an update does to users, roles, clients and passwords."""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.model import ROOT
from etcd_component.plan.types import ClusterPlan
from etcd_component.text.words import sentence


def changes(plan: ClusterPlan) -> Iterator[str]:
    """Yield a sentence for each kind of change to an existing cluster."""
    access = plan.access
    for client in access.switching_clients:
        yield f"client {client.name} logs in by {client.login} from now on"
    created = "<is|are> created, or taken over" if plan.adopting else "<is|are> created"
    for entries, predicate in (
        (access.created, created),
        (access.changed, "get<s|> other permissions"),
        (access.removed, "<is|are> removed"),
    ):
        if entries:
            yield sentence([*map(str, entries)], predicate)
    root = [ROOT] if access.root.changes else []
    if owners := [f"{user}'s" for user in (*root, *access.password_changes)]:
        yield sentence(owners, "<password changes|passwords change>")
    if access.switches_pruning:
        removes = plan.cluster.settings.unmanaged_access == "remove"
        action = "removed" if removes else "only reported from now on"
        yield Text(
            "unmanaged users and roles are {action} ({etcd_unmanaged_access})", action=action
        )
