"""Command `restore-source`: list the backups and kept data that this node could restore.

Kept data is a copy that an earlier restore, rejoin or removal has left in the data directory. A
target is a place where backups are stored. The Pulumi program chooses among the lists of all nodes.
"""

from __future__ import annotations

import json
import time
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.restore import kept, source
from etcd_component.agent.system import mounts
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.io.output import print_json
from etcd_component.shared.machine import scratch
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.kept_data import is_kept_name
from etcd_component.shared.restore.sources import LATEST, Entry

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import CatalogOptions
    from etcd_component.shared.backups.backup_names import StoredBackup
    from etcd_component.shared.backups.storing import Target

_DESCRIBED = 3
"""The maximum number of manifests to read for each stack and target. Each costs a request."""


def run(run: Run[CatalogOptions]) -> None:
    """Print the entries for --source, and the error of each target that cannot be read."""
    options = run.options
    entries: list[Entry] = []
    errors: dict[str, str] = {}
    if is_kept_name(options.source):
        mounts.require(Path(options.data))
        entries += map(_describe_kept_data, kept.directories(Path(options.data)))
    else:
        with scratch.directory("etcd-restore-") as work:
            for target in source.targets(options.cluster, options.source, json.loads(run.stdin)):
                try:
                    entries += _list_target(target, options.source, Path(work))
                except StoreError as error:  # noqa: PERF203
                    errors[target.name] = str(error)
    print_json({"entries": [*map(asdict, entries)], "errors": errors, "now": time.time()})


def _list_target(target: Target, wanted: str, work: Path) -> Iterator[Entry]:
    described: list[tuple[str, bool]] = []
    for backup in reversed(target.listing().backups):
        name = backup.name
        if wanted not in {LATEST, str(name)}:
            continue
        entry = Entry(
            str(name),
            f"target {target}",
            name.revision,
            name.taken,
            is_empty=name.revision <= 1,
            target=target.name,
        )
        # Backups that are dated in the future get their own `_DESCRIBED` limit. `latest` skips
        # them, so they must not use up the limit before the backup that `latest` selects is
        # reached.
        group = name.stack, backup.is_ahead
        if described.count(group) >= _DESCRIBED:
            yield entry
        elif whole := _with_manifest(entry, target, backup, wanted, work):
            described.append(group)
            yield whole


def _with_manifest(
    entry: Entry, target: Target, backup: StoredBackup, wanted: str, work: Path
) -> Entry | None:
    """Return the entry with the data of its manifest, or with the fault that prevents its use.

    Return None if `latest` is wanted and the backup was taken just before a restore, because
    `latest` skips such backups.
    """
    try:
        manifest = target.fetch_manifest(backup, work)
    except StoreError as error:
        return replace(entry, fault=str(error))
    if manifest.before_restore and wanted == LATEST:
        return None
    if backup.size < manifest.stored_size:
        sizes = f"it has {backup.size:,} of {manifest.stored_size:,} bytes"
        return replace(entry, fault=f"{backup.snapshot} in {target} is truncated: {sizes}")
    return replace(
        entry,
        size=manifest.size,
        is_empty=entry.is_empty or not manifest.keys,
        keys=target.verified_keys(backup, work),
        version=manifest.version,
        recipients=manifest.recipients,
    )


def _describe_kept_data(directory: Path) -> Entry:
    entry, file = Entry(directory.name, str(directory.parent)), kept.database(directory)
    try:
        database = database_file.read(file)
    except (database_file.Damaged, OSError) as error:
        return replace(entry, fault=f"{file}: {error}")
    return replace(
        entry,
        revision=database.revision,
        taken=int(file.stat().st_mtime),
        size=database.size,
        cluster_id=kept.cluster_id(directory),
    )
