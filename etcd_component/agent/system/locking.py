"""File locks that allow only one run of the agent at a time.

If `pulumi up` is killed, the agent that it has started keeps running for a while, and could overlap
with that of the next update.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import stat
import time
from pathlib import Path

from etcd_component.advice import codes
from etcd_component.shared.io.files import PRIVATE, link_target, remove, remove_if_empty
from etcd_component.shared.io.output import progress, refuse

BACKUP = "backup-{cluster}"
"""The name of the lock of a cluster's backups, as a template."""

_held: dict[str, int] = {}
_PATIENCE = 2.0
"""Seconds before a message says that this run waits for another one."""


def hold(directory: Path, name: str, program: str, seconds: float) -> None:
    """Hold a lock until this process and its children exit. Raises Refusal after `seconds`.

    `directory` is the program's directory below /run. Any user who can open a file can lock it, so
    the locks are in a directory that only root can read.
    """
    if name in _held:
        return
    begun, announced = time.monotonic(), False
    while True:
        path = _lock_directory(directory) / f"{name}.lock"
        descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        while not _lock_if_free(descriptor):
            waited = time.monotonic() - begun
            if waited > _PATIENCE and not announced:
                progress(f"waiting for another {program} that runs on this machine")
                announced = True
            if waited > seconds:
                refuse(
                    f"another {program} has been running here for ten minutes; "
                    f"`find /proc/[0-9]*/fd -lname {path}` as root shows its process ID"
                )
            time.sleep(0.05)
        # The previous holder may have deleted the file. A lock on a deleted file excludes no other
        # run, so in that case open the path again.
        if os.fstat(descriptor).st_nlink:
            _held[name] = descriptor
            return
        os.close(descriptor)


def release(name: str) -> None:
    """Release a lock before this run ends."""
    descriptor = _held.pop(name)
    # Unlock explicitly: a child's background process may still have the file open, and would keep
    # the lock after this process closes the file.
    fcntl.flock(descriptor, fcntl.LOCK_UN)
    os.close(descriptor)


def forget(directory: Path, *names: str) -> None:
    """Delete the files of locks that this run holds."""
    remove(*(directory / "locks" / f"{name}.lock" for name in names))
    remove_if_empty(directory / "locks", directory)


def forget_if_free(directory: Path, name: str) -> None:
    """Delete the file of a lock that this run does not hold, unless another run holds it."""
    path = directory / "locks" / f"{name}.lock"
    try:
        descriptor = os.open(path, os.O_RDWR | os.O_NOFOLLOW)
    except OSError:
        return
    if _lock_if_free(descriptor):
        path.unlink()
    os.close(descriptor)


def descriptors() -> tuple[int, ...]:
    """Return the descriptors of the held locks, for children to inherit."""
    return tuple(_held.values())


def list_users(proc: Path, directory: Path) -> list[int]:
    """Return the IDs of the processes that hold a lock in `directory`, or wait for one."""
    users = []
    for process in proc.glob("[0-9]*"):
        with contextlib.suppress(OSError):  # The process has ended.
            opened = map(link_target, (process / "fd").iterdir())
            if any(each.startswith(f"{directory}/locks/") for each in opened):
                users.append(int(process.name))
    return users


def _lock_if_free(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _lock_directory(directory: Path) -> Path:
    path = directory / "locks"
    directory.mkdir(mode=0o755, parents=True, exist_ok=True)
    with contextlib.suppress(FileExistsError):
        path.mkdir(mode=0o700)
    status = path.lstat()
    if not stat.S_ISDIR(status.st_mode) or status.st_uid != 0 or status.st_mode & 0o777 != PRIVATE:
        refuse(
            codes.Coded(
                "lock-directory-unsafe",
                "{path} is not a directory of root with mode 700, so other users could lock files"
                " in it; delete it and run this again",
                path=path,
            )
        )
    return path
