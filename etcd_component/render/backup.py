"""What a node gets to take backups: settings with secrets."""

import json
from typing import Any

from etcd_component.agent.decide.backup_names import stack_of
from etcd_component.agent.runtime.backup_settings import SCHEMA
from etcd_component.model import Backup, Cluster, Instance
from etcd_component.model.backup import USER

_TICKS = 12
"""How often a node looks whether a backup is due, per interval."""


def settings(
    cluster: Cluster, backup: Backup, instance: Instance, owner: str, password: str
) -> str:
    """The settings of an instance as JSON; the reader is `agent.runtime.backup_settings`.

    `owner` is the stack's ID, `password` that of the user who takes backups.
    """
    voters = [voter.name for voter in cluster.voters]
    document = {
        "schema": SCHEMA,
        "stack": stack_id(cluster, owner),
        "every": backup.every,
        "verify_every": backup.verify_every,
        "tick": min(max(backup.every // _TICKS, 60), 600),
        "rank": voters.index(instance.name),
        "voters": len(voters),
        "keep": keep(backup),
        "recipients": backup.encrypted_for,
        "root_password_generation": cluster.settings.root_password_generation,
        "login": {"name": USER, "password": password},
        "targets": stores(backup),
    }
    return json.dumps(document)


def keep(backup: Backup) -> dict[str, int]:
    """How many backups are kept, by the fields of the agent's `Keep`."""
    return {
        "last": backup.keep_last,
        "hourly": backup.keep_hourly,
        "daily": backup.keep_daily,
        "weekly": backup.keep_weekly,
    }


def stack_id(cluster: Cluster, owner: str) -> str:
    """What the names of the cluster's backups end with. `owner` is the stack's ID."""
    return cluster.settings.backup_stack or stack_of(owner)


def stores(backup: Backup) -> dict[str, dict[str, Any]]:
    """The arguments of the agent's `open_store`, by target. They include keys."""
    return {
        target.name: {"kind": target.kind, **target.options, **target.secrets}
        for target in backup.targets
    }


def guarded(cluster: Cluster) -> str:
    """The settings that are hard to undo, as one word: a backup is taken before they change."""
    settings = cluster.settings
    trusted = "+".join(map(settings.label_of, settings.authorities))
    return f"version={settings.version},ca={trusted},signer={settings.label_of(settings.signer)}"
