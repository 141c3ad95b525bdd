"""The backups that stay on a node after its uninstall.

A removal deletes the backup settings in an earlier step, and an edit may drop a target that has
backups. So the node records where its former targets are.
"""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.runtime import claim_file, disks
from etcd_component.agent.system import mounts
from etcd_component.shared.backups.backup_names import stack_of
from etcd_component.shared.backups.kept_backups import Locations
from etcd_component.shared.io import files
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from etcd_component.shared.protocol.backup_settings import BackupSettings

if TYPE_CHECKING:
    from etcd_component.shared.machine.paths import Paths


def record_targets(paths: Paths, successor: BackupSettings | None = None) -> None:
    """Record the installed targets, unless the settings that replace them have the same ones."""
    installed = BackupSettings.find(paths)
    if installed and not (successor and _of(paths, successor) == _of(paths, installed)):
        with suppress(OSError):  # A full disk must not stop a removal.
            files.atomic_write(paths.former_targets, json.dumps(asdict(_locate(paths))), 0o600)


def describe(paths: Paths, *, has_left: bool) -> list[str]:
    """Return sentences on the backups that stay. `has_left` is whether the cluster goes on."""
    found, sentences = _locate(paths), []
    if not found.stack:
        return []
    # Releases up to 0.12 recorded no former targets, so always look into the default directory.
    for directory in dict.fromkeys([*found.directories, str(FINAL_SNAPSHOTS.parent)]):
        is_remote = disks.is_remote(Path(directory))
        if is_remote or mounts.find_missing(Path(directory), seconds=mounts.BRIEF):
            has_backups = directory in found.directories  # A server may hang, so do not list it.
        else:
            has_backups = _has_backups(Path(directory), found)
        if has_backups:
            sentences.append(
                found.describe_directory(directory, "this machine", may_be_shared=is_remote)
            )
    return [f"{each}." for each in (*sentences, *found.describe_offsite(cluster_stays=has_left))]


def _has_backups(directory: Path, found: Locations) -> bool:
    try:
        return any(directory.glob(found.pattern))
    except OSError:
        return True


def _of(paths: Paths, settings: BackupSettings) -> Locations:
    return Locations.of(paths.cluster, settings.stack, settings.targets.values())


def _locate(paths: Paths) -> Locations:
    """Return the locations of the installed targets and the former ones."""
    try:
        former = Locations(**json.loads(files.read_text(paths.former_targets)))
    except (ValueError, TypeError):
        owner = claim_file.read_holder(paths).owner
        former = Locations(paths.cluster, stack_of(owner) if owner else "")
    settings = BackupSettings.find(paths)
    if settings is None:
        return former
    current = _of(paths, settings)
    return replace(
        current,
        directories=[*dict.fromkeys([*current.directories, *former.directories])],
        offsite=[*dict.fromkeys([*current.offsite, *former.offsite])],
    )
