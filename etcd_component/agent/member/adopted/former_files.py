"""Saving and restoring the files that a member had before its adoption.

These "former files" were written by the tool that managed etcd until then, such as an Ansible
playbook. They are put back if the member is returned to that tool.
"""

from __future__ import annotations

import json
import os
import pwd
import stat
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.agent.system import service_account
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.paths import CONFIGURATIONS, FORMER_ETC_OWNER

if TYPE_CHECKING:
    from etcd_component.shared.adoption.adoption_record import NodeAdoption
    from etcd_component.shared.machine.paths import Paths

_SHARED_WRITE = stat.S_IWGRP | stat.S_IWOTH


def copy_of(paths: Paths, path: Path) -> Path:
    """Return the path of the saved copy of a former file."""
    return paths.former / path.relative_to(path.anchor)


def is_theirs(path: Path) -> bool:
    """Return whether the path is a link, or any file except a unit that etcd-node wrote."""
    return path.is_symlink() or (path.exists() and not files.is_ours(path))


def source_of(paths: Paths, path: Path) -> Path:
    """Return the file whose content the path will have after `restore`."""
    return path if is_theirs(path) else copy_of(paths, path)


def keep(paths: Paths, record: NodeAdoption) -> None:
    """Copy the former files that etcd-node has not replaced. Raises Refusal, OSError."""
    files.make_directory(paths.former, files.PRIVATE)
    for path in map(Path, record.former_files):
        if is_theirs(path):
            copy(path, copy_of(paths, path))


def restore(paths: Paths, record: NodeAdoption) -> None:
    """Put back each former file that is missing or that etcd-node has replaced.

    If the other tool has rewritten a file since the adoption, that file is newer than the saved
    copy, so it is kept. Raises Refusal, OSError.
    """
    for path in map(Path, record.former_files):
        if not is_theirs(path) and os.path.lexists(copy_of(paths, path)):
            copy(copy_of(paths, path), path)


def copy(source: Path, path: Path) -> None:
    """Copy a file with its owner and mode, or a link as a link. Raises Refusal, OSError."""
    files.make_directory(path.parent)
    if source.is_symlink():
        files.replace_link(path, str(source.parent / source.readlink()))
        return
    # Do not follow a link: the user of the former etcd may own the directory, and could replace the
    # file with a link at any time.
    with os.fdopen(os.open(source, os.O_RDONLY | os.O_NOFOLLOW), "rb") as stream:
        write_with_owner(path, stream.read(), os.fstat(stream.fileno()))


def write_with_owner(path: Path, content: bytes, model: os.stat_result) -> None:
    """Replace a file, giving it the owner and mode in `model`. Raises OSError."""
    with files.replacing_among_others(path) as new:
        with open(new, "wb", closefd=False) as stream:
            stream.write(content)
        os.fchown(new, model.st_uid, model.st_gid)
        os.fchmod(new, stat.S_IMODE(model.st_mode))
        os.fsync(new)
    files.synchronize(path.parent)


# ---- owners of directories


def owner_of(directory: Path) -> list[int]:
    """Return the directory's user ID, group ID and mode, as the adoption's record stores them."""
    status = directory.stat()
    return [status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode)]


def restore_owner(owners: dict[str, list[int]], directory: Path) -> None:
    """Give a directory the owner and mode that it had, if it exists. Raises OSError."""
    if str(directory) in owners and directory.is_dir() and not directory.is_symlink():
        user, group, mode = owners[str(directory)]
        os.chown(directory, user, group)
        directory.chmod(mode)
        files.synchronize(directory)


def note_etc_owner(owners: dict[str, list[int]]) -> None:
    """Save the former owner of /etc/etcd outside it, in case the run is interrupted.

    The adoption's record also stores the owner, but the record is inside /etc/etcd and may exist
    only while root owns that directory.
    """
    noted = {path: each for path, each in owners.items() if path == str(CONFIGURATIONS)}
    files.atomic_write(FORMER_ETC_OWNER, json.dumps(noted))


def read_etc_owner() -> dict[str, list[int]]:
    """Return the owner that `note_etc_owner` saved; empty if none was saved."""
    return dict(json.loads(files.read_text(FORMER_ETC_OWNER) or "{}"))


def reopen_etc() -> None:
    """Give /etc/etcd back to the owner that `note_etc_owner` saved, if any. Raises OSError."""
    restore_owner(read_etc_owner(), CONFIGURATIONS)
    files.remove(FORMER_ETC_OWNER)


def is_etc_open() -> bool:
    """Return whether a user other than root could replace files in /etc/etcd."""
    if not CONFIGURATIONS.is_dir():
        return False
    user, _, mode = owner_of(CONFIGURATIONS)
    return user != 0 or bool(mode & _SHARED_WRITE)


def close_etc(paths: Paths) -> None:
    """Let only root write in /etc/etcd. Its former owner can still read. Raises Refusal."""
    if not is_etc_open():
        return
    user, group, mode = owner_of(CONFIGURATIONS)
    if user != 0 and service_account.exists(service_account.name_of(user)):
        group, mode = pwd.getpwuid(user).pw_gid, mode | stat.S_IRGRP | stat.S_IXGRP
    # Change the group first: the running etcd reads its certificate for every connection, so it
    # must not lose access.
    os.chown(CONFIGURATIONS, -1, group)
    CONFIGURATIONS.chmod(mode & ~_SHARED_WRITE)
    os.chown(CONFIGURATIONS, 0, -1)
    files.synchronize(CONFIGURATIONS)
    require_own_directory(paths)


def require_own_directory(paths: Paths) -> None:
    """Raise Refusal if the instance's directory is a link or does not belong to root."""
    if paths.etc.is_symlink() or (paths.etc.exists() and paths.etc.stat().st_uid != 0):
        refuse(
            codes.Coded(
                "directory-not-of-root",
                "{directory} is a link or does not belong to root, but etcd-node keeps its files"
                " there. Move it away, or give this cluster another name",
                directory=paths.etc,
            )
        )
