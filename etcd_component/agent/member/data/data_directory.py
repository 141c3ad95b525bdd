"""The data directory: which paths are allowed, what it contains, and how to empty it."""

from __future__ import annotations

import os
import re
import time
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.agent.decide.claiming import advise_another_directory
from etcd_component.agent.member.data import data_owner
from etcd_component.agent.runtime import claim_file, node_state, own_data
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.node_state import holds_member
from etcd_component.agent.system import host, systemd
from etcd_component.shared.backups import backup_names
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.finding import MachineFinding
from etcd_component.shared.machine.owner_file import OWNER_FILE
from etcd_component.shared.machine.service import SERVICE_USER
from etcd_component.shared.restore.kept_data import KEPT_LABELS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.shared.machine.paths import Paths

_SYSTEM = re.compile(
    "/|/(bin|boot|dev|etc|home|lib|lib64|media|mnt|opt|proc|root|run|sbin|srv|sys|tmp|usr|var)"
    "|/var/(lib|log|tmp|cache|spool)|/(usr|dev|proc|sys|boot|run|etc)/.*"
)
LOST_AND_FOUND = "lost+found"
"""A directory that belongs to the file system, and may hold any user's recovered files."""
_NOT_DATA = (LOST_AND_FOUND, OWNER_FILE)
_KEPT = tuple(f"member.{label}-" for label in KEPT_LABELS)
_OF_A_MEMBER = ("member", f"{OWNER_FILE}.new", *_NOT_DATA)
_ELSEWHERE = advise_another_directory()


def find_path_problem(path: Path, real: Path, choose: Remedy = _ELSEWHERE) -> MachineFinding | None:
    """Return a finding if the path is a system directory or has a broken link, or else None.

    `path` is the configured data directory, and `real` is `path` with its symbolic links resolved.
    The agent checks, creates and removes the directory at `real`, so it never replaces or deletes a
    link that leads there.
    """
    # Resolving leaves circular links in place, so a link that remains in `real` is broken.
    for part in (real, *real.parents):
        if part.is_symlink():
            return MachineFinding(
                f"{path} cannot be resolved: the link {part} is broken",
                by_hand(Action.OTHER, Text("repair it, or {choose}", choose=choose)),
            )
    # Reject a system directory: it contains the files of other programs, and a data directory is
    # given to etcd's user and emptied at removal.
    if _SYSTEM.fullmatch(str(real)):
        return MachineFinding(f"{path} is the system directory {real}", choose)
    return None


def foreign_content(real: Path) -> list[str]:
    """Return the names in a data directory that keep a new member from using it, unsorted.

    Copies of earlier data (`member.LABEL-TIME`) are not listed, whoever made them, because a
    restore can read them. Raises OSError.
    """
    try:
        names = [path.name for path in real.iterdir()]
    except (FileNotFoundError, NotADirectoryError):
        return []
    return [name for name in names if name not in _NOT_DATA and not name.startswith(_KEPT)]


def files_of_others(real: Path, paths: Paths) -> list[str]:
    """Return the names in the data directory that neither etcd nor etcd-node made.

    Raises OSError.
    """
    own = {*_OF_A_MEMBER, *(path.name for path in own_data.directories(paths, real))}
    return sorted(path.name for path in real.iterdir() if path.name not in own)


def is_unused(real: Path) -> bool:
    """Return whether the directory exists and contains nothing but the owner file."""
    return real.is_dir() and {path.name for path in real.iterdir()} <= {OWNER_FILE}


def state(data: Path) -> str:
    """Return `whole` if the member's WAL exists, `part` if only other files do, or `none`."""
    if holds_member(data):
        return "whole"
    return "part" if next(files.walk(data / "member"), None) else "none"


def new_copy_path(data: Path, label: str) -> Path:
    """Return an unused path for a copy of the member's data: `member.LABEL-TIME`, in UTC."""
    copy = data / f"member.{label}-{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}"
    return copy.with_name(f"{copy.name}-{os.getpid()}") if os.path.lexists(copy) else copy


def require_movable(data: Path) -> None:
    """Raise Refusal if a part of the member's data, such as its WAL, is a mount point.

    The mount would move with the old data, and cover the new data after the next boot.
    """
    member = f"{os.path.realpath(data)}/member"
    for mount in host.mounts():
        if host.is_below(mount.point, member):
            refuse(
                Coded(
                    "mount-within-data",
                    "{member} cannot be replaced, because a disk is mounted at {point}. Stop etcd,"
                    " copy the files of that disk away with `cp -a`, unmount it, and copy them"
                    " back. Delete its line in /etc/fstab or its mount unit, run `systemctl"
                    " daemon-reload`, start etcd, and run `pulumi up` again",
                    member=member,
                    point=mount.point,
                )
            )


def set_aside(data: Path, paths: Paths, label: str, copy: Path | None = None) -> Path | None:
    """Stop the unit and move its data to a copy. Returns the path of the copy.

    None if there is no data. Raises Refusal if the unit does not stop.
    """
    if not os.path.lexists(data / "member"):
        return None
    require_movable(data)
    # A running etcd would keep writing to the renamed directory.
    systemd.stop(paths.unit)
    copy = copy or new_copy_path(data, label)
    own_data.record(paths, data, copy)
    files.move(data / "member", copy)
    return copy


def make(real: Path, made_parent: Path, user: str) -> None:
    """Create a data directory that only this user and group can access. Raises OSError.

    `made_parent` is a file that records the nearest parent directory that already existed.
    """
    # Record which parent already exists, so that `remove` deletes only the directories created
    # here.
    if not real.is_dir():
        files.atomic_write(made_parent, f"{host.existing_parent(real)}\n")
    files.make_directory(real)
    # Do not follow a link: a user who can write to a parent directory could replace the data
    # directory with a link.
    directory = os.open(real, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        os.fchmod(directory, files.PRIVATE)
        os.fchown(directory, *files.resolve_ids(user, user))
    finally:
        os.close(directory)
    files.synchronize(real)


def prepare(instance: Instance) -> None:
    """Create the data directory for etcd's user. Raises Refusal if a link on its path changed."""
    paths, real = instance.paths, instance.real
    claimed = claim_file.read(paths)
    if claimed and claimed.real_data and claimed.real_data != str(real):
        refuse(
            f"{instance.data} resolves to {real}, but resolved to {claimed.real_data} when this"
            f" machine was claimed for {instance.name}. Restore the link or the mount and run"
            " `pulumi up` again"
        )
    make(real, paths.made_parent, SERVICE_USER)
    files.chown_tree(real / "member", *files.resolve_ids(SERVICE_USER, SERVICE_USER))
    found = node_state.read(paths)
    # Do not overwrite the owner file unless the node is recorded as a member. Until then, only that
    # file identifies the data that was found here.
    if found.has_membership and not found.has_left:
        data_owner.write(instance)


def objection_to_removal(data: Path, real: Path) -> str:
    """Return a sentence on why the data cannot be deleted; empty if it can."""
    leads_to, below = os.path.realpath(data), host.first_mount_below(real)
    if leads_to != str(real):
        return f"{data} resolves to {leads_to}, but its data was in {real}: nothing was deleted."
    if below:
        return (
            f"Its data remains in {real}, because {below} is mounted there: unmount it and"
            " delete the data."
        )
    return ""


def remove(real: Path, made_parent: Path, spared: Sequence[str] = ()) -> str:
    """Delete all data, and the directories that were created for it. Raises OSError.

    Backups and the `spared` names are kept. Return a sentence that lists what was kept, or "".
    `made_parent` is a file with the nearest parent directory that already existed.
    """
    descriptor = os.open(real, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        kept = _empty(descriptor, os.fstat(descriptor).st_dev, real, [*spared, LOST_AND_FOUND])
    finally:
        os.close(descriptor)
    files.synchronize(real)
    kept |= {file.parent for name in spared for file in _backups_at(real / name)}
    others = [
        name
        for name in spared
        if real / name not in kept and not backup_names.split_file_name(name)[0]
    ]
    if kept or others:
        parts = [f"backups in {', '.join(sorted(map(str, kept)))}"] if kept else []
        parts += [f"other files ({', '.join(others)})"] if others else []
        what = " and the ".join(parts)
        return f"The {what} were kept: move them out of {real} before it is used again."
    base = Path(files.read_text(made_parent).strip() or real)
    # Ignore a recorded parent that is not above this directory: `made_parent` may have been written
    # for a former instance.
    if base not in (real, *real.parents):
        base = real
    # Remove only what is empty and removable: the directory may be a mount point, and its parents
    # may contain other files.
    files.remove_if_empty(*takewhile(lambda part: part != base, (real, *real.parents)))
    return ""


def _backups_at(path: Path) -> list[Path]:
    found = [path] if path.is_symlink() else [path, *files.walk(path)]
    return [each for each in found if backup_names.split_file_name(each.name)[0]]


def _empty(directory: int, device: int, path: Path, spared: Sequence[str] = ()) -> set[Path]:
    """Delete the contents of the open directory `path`, on that device only, except backups.

    Returns the directories that hold backups.
    """
    kept = set()
    with os.scandir(directory) as entries:
        listed = [entry for entry in entries if entry.name not in spared]
    for entry in listed:
        if not entry.is_dir(follow_symlinks=False):
            if backup_names.split_file_name(entry.name)[0]:
                kept.add(path)
            else:
                os.unlink(entry.name, dir_fd=directory)
            continue
        inside = os.open(entry.name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=directory)
        try:
            is_mount = os.fstat(inside).st_dev != device
            below = set() if is_mount else _empty(inside, device, path / entry.name)
        finally:
            os.close(inside)
        if not below:
            os.rmdir(entry.name, dir_fd=directory)
        kept |= below
    return kept
