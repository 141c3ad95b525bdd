"""Reading the owner and the settings that etcd-node has recorded for a member it installed."""

from __future__ import annotations

import contextlib
import json
from typing import TYPE_CHECKING

from etcd_component.agent.runtime import claim_file
from etcd_component.shared.adoption.found import Installed
from etcd_component.shared.io import files
from etcd_component.shared.machine.node_services import EXPORTER
from etcd_component.shared.machine.paths import UNITS, Paths, clusters
from etcd_component.shared.protocol.sections import split_sections
from etcd_component.shared.space import defrag
from etcd_component.shared.values.parsing import as_number, first_group

if TYPE_CHECKING:
    from collections.abc import Iterator

PUBLIC_FIELDS = frozenset({
    "kind", "directory", "url", "bucket", "prefix", "region", "style", "access_key", "ca_cert",
    "storage_class", "lock_days", "host", "port", "user", "host_key", "prune",
    "credentials", "credential_process", "metadata_url", "proxy",
})  # fmt: skip
"""The fields of a backup target that are no secrets."""


def read(config_file: str) -> Installed | None:
    """Return the instance with this configuration file, or None if etcd-node has none."""
    paths = next((p for p in map(Paths, clusters()) if str(p.configuration) == config_file), None)
    if paths is None:
        return None
    held = claim_file.read_holder(paths)
    socket = files.read_text(UNITS / f"{EXPORTER.unit(paths)}.socket")
    return Installed(
        paths.cluster,
        held.name,
        held.owner,
        _without_secrets(files.read_text(paths.backup_settings)),
        tuple(split_sections(files.read_text(paths.desired_access)).get("users", "").split()),
        exporter_port=as_number(first_group(r"(?m)^ListenStream=.*:(\d+)$", socket)),
        pigsty_paths=(paths.etc / "as-put.pigsty").exists(),
        defrag=defrag.rule_in(files.read_text(paths.defrag_settings)),
    )


def timer_logins(paths: Paths) -> Iterator[dict[str, str]]:
    """Yield `name` and `password` of the users for backups and defragmentation on this node.

    These users have the role root, and their passwords survive the loss of a stack's state.
    """
    for settings in (paths.backup_settings, paths.defrag_settings):
        with contextlib.suppress(ValueError, TypeError, KeyError):
            login = json.loads(files.read_text(settings))["login"]
            yield {"name": login["name"], "password": login["password"]}


def _without_secrets(text: str) -> str:
    try:
        document = json.loads(text)
        del document["login"]
        document["targets"] = {
            name: {key: value for key, value in target.items() if key in PUBLIC_FIELDS}
            for name, target in document["targets"].items()
        }
    except (ValueError, KeyError, TypeError, AttributeError):
        return ""
    return json.dumps(document)
