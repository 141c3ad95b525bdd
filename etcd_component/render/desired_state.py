"""The desired users, roles and backups, as they are stored in Pulumi's state.

`status` and previews use these documents for comparisons. Only `passwords_digest` is secret.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict, astuple, fields
from typing import Any

from etcd_component.model import Backup, Cluster
from etcd_component.model.zones import Zones
from etcd_component.shared.protocol.result import digest

SCHEMA = 1
"""Version of all documents in the state; increase it when a name or a meaning changes."""
_OF_PASSPHRASE = frozenset({"key", "allows_plain", "local_only", "has_unfilled_passphrase"})
"""The fields of `Backup` that are not stored. They concern only the encryption."""


def cluster_document(cluster: Cluster) -> dict[str, Any]:
    """Return the desired roles, users, clients, timers, zones and proxy, as stored in the state."""
    defrag, zones = cluster.settings.defrag, Zones.from_cluster(cluster)
    proxy = {"url": cluster.settings.proxy, "exempt": list(cluster.settings.no_proxy)}
    accepted = list(cluster.settings.accept_demotion)
    return {
        "schema": SCHEMA,
        "roles": {
            role.name: [list(astuple(permission)) for permission in role.permissions]
            for role in cluster.all_roles
        },
        "users": {user.name: list(user.roles) for user in cluster.all_users},
        "clients": {client.name: client.kind for client in cluster.settings.clients},
        "backup": backup_document(cluster.settings.backup) if cluster.settings.backup else {},
        **({"defrag": asdict(defrag)} if defrag else {}),
        **({"zones": asdict(zones)} if zones else {}),
        **({"proxy": proxy} if proxy["url"] else {}),
        **({"accept_demotion": accepted} if accepted else {}),
    }


def access_digest(cluster: Cluster) -> str:
    """Return a digest of who may log in with which rights. No password is part of it."""
    settings, document = cluster.settings, cluster_document(cluster)
    parts = [
        *(document["users"], document["roles"], settings.unmanaged_access),
        *(settings.requires_login, settings.root_password_generation, settings.revoked),
        [(user.password is None, user.password_generation) for user in cluster.all_users],
        [client.revoked for client in settings.clients],
    ]
    return digest(json.dumps(parts, sort_keys=True))


def passwords_digest(cluster: Cluster) -> str:
    """Return a digest of the users' configured passwords; empty if there is none."""
    logins = sorted((user.name, user.password) for user in cluster.all_users if user.password)
    return digest("".join(map(json.dumps, logins)))


def without_access_keys(backup: Mapping[str, Any]) -> dict[str, Any]:
    """Return backup settings without the access keys of S3, which users may pass as secrets."""
    targets = {
        name: {field: value for field, value in target.items() if field != "access_key"}
        for name, target in backup["targets"].items()
    }
    return {**backup, "targets": targets}


def backup_document(backup: Backup) -> dict[str, Any]:
    """Return the settings of backups without their secrets, as stored in the state."""
    names = (field.name for field in fields(backup) if field.name not in _OF_PASSPHRASE)
    values = {name: getattr(backup, name) for name in names}
    targets = {target.name: {"kind": target.kind, **target.options} for target in backup.targets}
    return without_access_keys(
        values | {"recipients": list(backup.encrypted_for), "targets": targets}
    )
