"""The usage of this machine's disks, and the check of free space before a large file is written."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host
from etcd_component.shared.backups import backup_names
from etcd_component.shared.io import files
from etcd_component.shared.machine import file_systems
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS, Paths, clusters
from etcd_component.shared.members.configuration import quota_in
from etcd_component.shared.protocol.backup_settings import BackupSettings
from etcd_component.shared.restore import database_file
from etcd_component.shared.space import disk
from etcd_component.shared.space.disk import BACKUPS, DATA, Disk, DiskUse, Footprint, LocalBackups
from etcd_component.shared.values.sizes import MIB

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

_QUOTA = 2 << 30
"""etcd's own default, for a configuration without a quota."""


def require_space(
    purpose: str, directory: Path, size: int, outcome: str = "", *, stays: bool = False
) -> None:
    """Raise Refusal unless `size` bytes fit beside what the members on that disk need.

    `stays` is whether the file outlasts the command. See `host.require_space` for the other
    arguments.
    """
    members = members_on(directory)
    spare = disk.floor_bytes(members) if stays else disk.spare_bytes(members)
    host.require_space(purpose, directory, size, outcome, spare)


def is_full(instance: Instance) -> bool:
    """Return whether the data disk lacks the space or inodes that etcd needs to start again."""
    there = host.existing_parent(instance.real)
    return not host.has_inodes(there) or host.free_mib(there) * MIB < disk.WAL_FILE


def members_on(directory: Path, without: str = "") -> tuple[Footprint, ...]:
    """Return the database size, WAL size and quota of each member on a directory's disk.

    The member of the cluster `without` is left out.
    """
    device = _device(directory)
    return tuple(
        Footprint(
            files.size_of(each.real / "member/snap/db"),
            _size(files.walk(each.real / "member/wal")),
            quota_in(files.read_text(each.paths.configuration)) or _QUOTA,
        )
        for each in _instances()
        if each.cluster != without and _device(each.real) == device
    )


def observe_all(instance: Instance) -> tuple[Disk, ...]:
    """Return the instance's data disk, followed by other local disks that hold its backups."""
    settings = BackupSettings.find(instance.paths)
    directories = {_device(instance.real): instance.real}
    for directory in map(Path, settings.directories.values() if settings else ()):
        if not has_server(directory):
            directories.setdefault(_device(directory), directory)
    return tuple(observe(instance, directory, settings) for directory in directories.values())


def observe(
    instance: Instance,
    directory: Path,
    settings: BackupSettings | None,
    temporary: Path | None = None,
) -> Disk:
    """Return the size and usage of the disk of a directory, which need not exist.

    `settings` are the instance's backup settings. The files in the directory `temporary` count as
    free space.
    """
    there, device = host.existing_parent(directory), _device(directory)
    mount = host.mount_of(Path(os.path.realpath(there)))
    soon_free = _size(files.walk(temporary)) if temporary and _is_on(temporary, directory) else 0
    return Disk(
        mount.point if mount else str(there),
        host.size_bytes(there),
        host.free_mib(there) * MIB + soon_free,
        members_on(directory),
        tuple(use for use in _uses(directory) if use.size),
        _local_backups(instance, directory, settings) if settings else None,
        str(instance.data) if _device(instance.real) == device else "",
        not host.has_inodes(there),
    )


def _local_backups(instance: Instance, disk: Path, settings: BackupSettings) -> LocalBackups | None:
    here = {
        name: Path(path) for name, path in settings.directories.items() if _is_on(Path(path), disk)
    }
    if not here:
        return None
    own = (
        file
        for directory in set(here.values())
        for file in _backups(directory)
        if (name := backup_names.split_file_name(file.name)[0])
        and (name.cluster, name.stack) == (instance.cluster, settings.stack)
    )
    return LocalBackups(
        _size(own),
        len(here) * database_file.snapshot_size(instance.real / "member/snap/db"),
        settings.keep,
        all(settings.targets[name].get("prune", True) for name in here),
    )


def _uses(disk: Path) -> Iterator[DiskUse]:
    targets: set[str] = set()
    for instance in _instances():
        if _is_on(instance.real, disk):
            yield DiskUse(
                DATA, f"{instance.data}/member", _size(files.walk(instance.real / "member"))
            )
            copies = instance.real.glob("member.*")
            size = sum(_size(files.walk(copy)) for copy in copies)
            yield DiskUse("kept copies of the data", f"{instance.data}/member.*", size)
        if _is_on(snapshots := instance.paths.snapshots, disk):
            yield DiskUse("snapshots", str(snapshots), _size(snapshots.glob("before-*")))
        if settings := BackupSettings.find(instance.paths):
            targets.update(settings.directories.values())
    for target in sorted(targets):
        if _is_on(Path(target), disk):
            yield DiskUse(BACKUPS, target, _size(_backups(Path(target))))
    if _is_on(FINAL_SNAPSHOTS, disk):
        yield DiskUse("final snapshots", str(FINAL_SNAPSHOTS), _size(files.walk(FINAL_SNAPSHOTS)))


def _backups(directory: Path) -> list[Path]:
    try:
        return [file for file in directory.iterdir() if backup_names.split_file_name(file.name)[0]]
    except OSError:
        return []


def _size(paths: Iterable[Path]) -> int:
    return sum(map(files.size_of, paths))


def _instances() -> list[Instance]:
    return [instance for name in clusters() if (instance := Instance.find(Paths(name)))]


def _is_on(directory: Path, disk: Path) -> bool:
    """Return whether both paths are on the same disk.

    A `directory` on a server, which may hang, is accessed only if `disk` is on a server too.
    """
    return (has_server(disk) or not has_server(directory)) and _device(directory) == _device(disk)


def is_remote(directory: Path) -> bool:
    """Return whether the path is not known to be on a disk of this machine."""
    return has_server(directory) or bool(host.find_remote_type(directory))


def has_server(directory: Path) -> bool:
    """Return whether the path crosses a server's file system, without contacting the server."""
    kinds = {mount.point: mount.kind for mount in host.mounts()}
    return any(
        file_systems.has_server(kinds.get(path, "")) for path in host.iter_visited_paths(directory)
    )


def _device(directory: Path) -> str:
    """Return the device of a directory. Unlike `st_dev`, all btrfs subvolumes share it."""
    mount = host.mount_of(Path(os.path.realpath(directory)))
    return mount.device if mount else ""
