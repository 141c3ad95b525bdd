"""The backup settings that an update installs on a node. They contain secrets."""

import json
from functools import partial
from typing import Any

from etcd_component.model import Backup, BackupTarget, Cluster, Instance, Settings
from etcd_component.model.backup import USER
from etcd_component.render.service_input import ServiceInput, StepValue
from etcd_component.shared.backups.backup_names import stack_of
from etcd_component.shared.io.proxy import Proxy
from etcd_component.shared.protocol.backup_settings import SCHEMA

_TICKS = 12
"""How often per backup interval a node checks whether a backup is due.

The time between two checks is limited to between 1 and 10 minutes.
"""


def is_due(cluster: Cluster, instance: Instance) -> bool:
    """Return whether the instance takes backups. A learner cannot, as it serves no snapshots."""
    return bool(cluster.settings.backup) and not instance.learner


def step_input(cluster: Cluster, instance: Instance) -> ServiceInput:
    """Return the input of the step that installs the settings, with the backup user's password."""
    backup = cluster.settings.backup
    assert backup is not None
    return ServiceInput(
        partial(settings, cluster, backup, instance), (StepValue.OWNER, backup.user)
    )


def settings(
    cluster: Cluster, backup: Backup, instance: Instance, owner: str, password: str
) -> str:
    """Return an instance's settings as JSON, which `shared.protocol.backup_settings` reads.

    `owner` is the stack's ID, and `password` that of the user who takes backups.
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
        "keep": retention_counts(backup),
        "recipients": backup.encrypted_for,
        "root_password_generation": cluster.settings.root_password_generation,
        "login": {"name": USER, "password": password},
        "targets": store_arguments(backup, cluster.settings),
        **({"local_only": backup.local_only} if backup.local_only else {}),
    }
    return json.dumps(document)


def retention_counts(backup: Backup) -> dict[str, int]:
    """Return how many backups are kept, by the fields of the agent's `Keep`."""
    return {
        "last": backup.keep_last,
        "hourly": backup.keep_hourly,
        "daily": backup.keep_daily,
        "weekly": backup.keep_weekly,
    }


def stack_id(cluster: Cluster, owner: str) -> str:
    """Return the ID that ends the names of the cluster's backups. `owner` is the stack's ID."""
    return cluster.settings.backup_stack or stack_of(owner)


def store_arguments(backup: Backup, settings: Settings | None = None) -> dict[str, dict[str, Any]]:
    """Return the arguments of `open_store` by target, including the keys and the proxy."""
    return {
        target.name: {
            "kind": target.kind,
            **target.options,
            **target.secrets,
            **_proxy(target, settings),
        }
        for target in backup.targets
    }


def _proxy(target: BackupTarget, settings: Settings | None) -> dict[str, str]:
    """Return the arguments for the proxy; none for a target that is reached directly."""
    if target.kind != "s3" or not (settings and settings.proxy):
        return {}
    url = target.options["url"]
    if target.options.get("style") == "virtual":
        url = url.replace("://", f"://{target.options['bucket']}.")
    if not Proxy(settings.proxy, exempt=settings.no_proxy).serves(url):
        return {}
    return {"proxy": settings.proxy, "proxy_login": settings.proxy_login or ""}


def risky_settings(cluster: Cluster) -> str:
    """Return the settings that are hard to undo (version, CAs, signer) as one string.

    An update takes a backup first if this string changes.
    """
    settings = cluster.settings
    trusted = "+".join(map(settings.label_of, settings.authorities))
    return f"version={settings.version},ca={trusted},signer={settings.label_of(settings.signer)}"
