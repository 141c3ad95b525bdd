"""Whether an update changes users, roles or passwords."""

from collections.abc import Mapping
from typing import Any

from etcd_component.agent.decide.operations import Operation
from etcd_component.model import Cluster, resource_names, resource_types
from etcd_component.render import desired_state
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.record import cluster_record


def recorded(previous: LastUpdate, cluster: Cluster) -> Mapping[str, Any]:
    """The `cluster_document` of the last update; empty if there is none."""
    outputs = previous.outputs.get((resource_types.CLUSTER, cluster.name), {})
    document = outputs.get("desired")
    return document if isinstance(document, Mapping) else {}


def is_changed(previous: LastUpdate, cluster: Cluster) -> bool:
    """Whether it changes any of them. Configured passwords are not compared."""
    before, after = recorded(previous, cluster), desired_state.cluster_document(cluster)
    differs = any(before.get(kind, {}) != after[kind] for kind in ("users", "roles"))
    return differs or switches_pruning(previous, cluster) or bool(new_passwords(previous, cluster))


def switches_pruning(previous: LastUpdate, cluster: Cluster) -> bool:
    """Whether `etcd_unmanaged_access` changes."""
    prunes = cluster_record(previous, cluster.name).prunes_access
    return prunes != (cluster.settings.unmanaged_access == "remove")


def new_passwords(previous: LastUpdate, cluster: Cluster) -> list[str]:
    """The existing users that get the password of another generation, root first."""
    users = recorded(previous, cluster).get("users", ())
    root = cluster.settings.root_password_generation
    stashes = {"root": resource_names.root_password(cluster.name, root)} if root > 1 else {}
    stashes |= {
        user.name: resource_names.user_password(cluster.name, user.name, user.password_generation)
        for user in cluster.all_users
        if user.password is None and user.name in users
    }
    new = [user for user, stash in stashes.items() if not previous.is_stashed(stash)]
    # An interrupted update has recorded root's new password, and not set it.
    is_unset = Operation.PASSWORD_ROTATION in cluster_record(previous, cluster.name).under_way
    return ["root", *new] if is_unset and "root" in stashes.keys() - new else new
