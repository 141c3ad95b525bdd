"""Fetching and decrypting the snapshot to restore. A target is a place that stores backups."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.agent.backup import encryption
from etcd_component.agent.backup.targets import open_store
from etcd_component.agent.runtime import disks
from etcd_component.agent.system import process
from etcd_component.shared.backups.age import is_encrypted
from etcd_component.shared.backups.backup_names import BackupName, StoredBackup
from etcd_component.shared.backups.stores import LocalError, StoreError
from etcd_component.shared.backups.storing import Target
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal, doing, refuse

if TYPE_CHECKING:
    from collections.abc import Mapping


UPLOAD_AGAIN = Text("raise `number` in {etcd_restore}, which uploads it again")


@dataclass(frozen=True)
class Snapshot:
    """A snapshot on this machine."""

    file: Path
    name: str
    """The name to show in messages."""
    taken: int = 0
    """When the snapshot was taken, in seconds since 1970; 0 if unknown."""
    options: tuple[str, ...] = ()
    """Additional options for `etcdutl snapshot restore`."""
    is_uploaded: bool = False


def require_space(directory: Path, size: int) -> None:
    """Raise Refusal if there is not enough free space for `size` bytes.

    Filling the disk would also make a member on it fail.
    """
    disks.require_space("the restore", directory, size, "; no changes were made")


def load_upload(file: Path, secrets: Mapping[str, Any], work: Path) -> Snapshot:
    """Return the snapshot that was uploaded to this machine, decrypted if necessary.

    Raises Refusal if it is gone or cannot be decrypted.
    """
    files.flush_upload(file)
    name = secrets.get("file") or file.name
    if not file.is_file():
        refuse(
            Text(
                "the upload of {name} is gone, as after a power cut; {upload_again}",
                name=name,
                upload_again=UPLOAD_AGAIN,
            )
        )
    if not is_encrypted(file):
        return Snapshot(file, name, is_uploaded=True)
    require_space(work, file.stat().st_size)
    return Snapshot(_decrypt(file, secrets, work), name, is_uploaded=True)


def fetch(cluster: str, wanted: str, secrets: Mapping[str, Any], work: Path) -> Snapshot:
    """Fetch the backup `wanted` into `work`, from a target with a whole copy. Raises Refusal.

    `secrets` has the `targets`, and the `identities` of age if the backup is encrypted.
    """
    searched, faults, local = targets(cluster, wanted, secrets), [], ""
    for target in searched:
        try:
            for backup in target.listing().backups:
                if str(backup.name) == wanted:
                    return _fetch_from_target(target, backup, secrets, work)
        except LocalError as error:  # noqa: PERF203
            # Go on, because another target may not need what this machine lacks.
            local = str(error)
        except StoreError as error:
            faults.append(f"{target.name}: {error}")
    if local:
        refuse(f"{wanted} was not fetched, and no changes were made: {local}")
    why = f" ({'; '.join(faults)})" if faults else ""
    raise Refusal(
        f"there is no usable copy of {wanted} in {', '.join(map(str, searched))}{why}; no changes"
        " were made. Set `from` to the name of another backup"
    )


def _fetch_from_target(
    target: Target, backup: StoredBackup, secrets: Mapping[str, Any], work: Path
) -> Snapshot:
    manifest = target.fetch_manifest(backup, work)
    require_space(work, manifest.stored_size + (manifest.size if backup.is_encrypted else 0))
    stored = target.fetch(backup, manifest, work)
    snapshot = _decrypt(stored, secrets, work) if backup.is_encrypted else stored
    return Snapshot(snapshot, f"{backup.name} from {target.name}", manifest.taken)


def targets(cluster: str, wanted: str, secrets: Mapping[str, Any]) -> list[Target]:
    """Return the targets, set up for the cluster in the backup name `wanted`, or for `cluster`."""
    name = BackupName.parse(wanted)
    return [
        Target(target, name.cluster if name else cluster, open_store(arguments))
        for target, arguments in secrets["targets"].items()
    ]


def _decrypt(stored: Path, secrets: Mapping[str, Any], work: Path) -> Path:
    if not secrets["identities"]:
        refuse(
            Coded(
                "backup-key-missing",
                "{name} is encrypted; set its `passphrase` or `identity` in {etcd_restore}. No"
                " changes were made",
                name=stored.name,
            )
        )
    encryption.ensure_installed()
    doing("decrypting the backup")
    snapshot = work / "snapshot.db"
    snapshot.touch(0o600)
    # Pass the keys on standard input, because a killed run would leave a key file behind.
    keys = "\n".join(secrets["identities"]).encode()
    done = process.run(
        "age", "-d", "-i", "/dev/stdin", "-o", str(snapshot), str(stored), stdin=keys
    )
    done.refuse_local_fault("age", work)
    if not done.ok:
        refuse(f"age cannot decrypt {stored.name}: {done.err.strip()}. No changes were made")
    return snapshot
