"""What a node does with a store for each backup, with made-up snapshots."""

from __future__ import annotations

import time
from collections.abc import Iterable
from pathlib import Path

from etcd_component.shared.backups.backup import Keep
from etcd_component.shared.backups.backup_names import BackupName, StoredBackup
from etcd_component.shared.backups.manifest import Manifest
from etcd_component.shared.backups.stores import Store
from etcd_component.shared.backups.storing import Target
from etcd_component.shared.io import files


def back_up(store: Store, work: Path, revisions: Iterable[int], size: int = 7) -> list[int]:
    """Store, read back and prune once for each revision; the revisions that the store has then."""
    target, snapshot = Target("offsite", "etcd", store, "0123abcd"), work / "snapshot.db"
    snapshot.write_bytes(bytes(size))
    sha256 = files.sha256_of(snapshot)
    for revision in revisions:
        name = BackupName(int(time.time()), revision, target.cluster, target.stack)
        manifest = Manifest(
            cluster=name.cluster,
            cluster_id=1,
            member="etcd-1",
            taken=name.taken,
            revision=revision,
            keys=1,
            size=size,
            sha256=sha256,
            stored_sha256=sha256,
            version="3.6.16",
            root_password_generation=1,
            recipients=(),
            stored_size=size,
            members=("etcd-1",),
        )
        target.add(StoredBackup(name), snapshot, manifest, work)
        target.prune(Keep(last=1, hourly=0, daily=0, weekly=0))
    return [backup.name.revision for backup in target.listing().backups]
