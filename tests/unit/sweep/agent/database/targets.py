"""A directory with backups, and the settings that name it."""

import hashlib
import json

from etcd_component.shared.backups.backup_names import BackupName, StoredBackup
from etcd_component.shared.backups.manifest import Manifest
from tests.unit.sweep.agent.database import programs
from tests.unit.sweep.agent.database.cluster import contents

STACK, DIRECTORY, DAY = "0123abcd", "backups/disk", 86400
PAST = contents("past", 7, "forgotten")
PAST.auth.add("pg+interim-1", "retired", "pg")


def targets(node):
    return {"disk": {"kind": "directory", "directory": str(node.root / DIRECTORY)}}


def settings(node, last=1, **changes):
    document = {
        "schema": 1,
        "stack": STACK,
        "every": 3600,
        "verify_every": DAY,
        "tick": 300,
        "rank": 0,
        "voters": 3,
        "recipients": [],
        "root_password_generation": 1,
        "keep": {"last": last, "hourly": 0, "daily": 0, "weekly": 0},
        "login": {"name": "root", "password": "desired"},
        "targets": targets(node),
    }
    return json.dumps(document | changes)


def add_backup(node, days, *, stack=STACK, is_encrypted=False):
    """Store a backup of that age."""
    name = BackupName(node.etcd.clock - days * DAY, PAST.revision, "etcd", stack)
    backup, snapshot = StoredBackup(name, is_encrypted), PAST.snapshot()
    stored = programs.encrypted(snapshot) if is_encrypted else snapshot
    manifest = Manifest(
        cluster="etcd",
        cluster_id=1,
        member="etcd-2",
        taken=name.taken,
        revision=name.revision,
        keys=len(PAST.keys),
        size=len(snapshot),
        sha256=hashlib.sha256(snapshot).hexdigest(),
        stored_sha256=hashlib.sha256(stored).hexdigest(),
        stored_size=len(stored),
        version="3.6.16",
        root_password_generation=1,
    )
    node.system.write(node.root / DIRECTORY / backup.manifest, manifest.text)
    (node.root / DIRECTORY / backup.snapshot).write_bytes(stored)
    return backup


def keys_of(backup):
    """Return the keys of its files in the state."""
    return {f"{DIRECTORY}/{name}" for name in backup.files}
