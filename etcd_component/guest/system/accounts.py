"""Users of the server, and reading with their rights."""

from __future__ import annotations

import contextlib
import errno
import os
import pwd
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

_LARGEST = 4 * 1024 * 1024


class UnixAccount(NamedTuple):
    """A user with its group."""

    name: str
    uid: int
    gid: int
    groups: tuple[int, ...] = ()


def find(user: str | int) -> UnixAccount | None:
    """Return the user with this name or number; None if the name does not exist."""
    is_number = str(user).isdigit()
    try:
        entry = pwd.getpwuid(int(user)) if is_number else pwd.getpwnam(str(user))
    except KeyError:
        return UnixAccount(str(user), int(user), int(user)) if is_number else None
    groups = os.getgrouplist(entry.pw_name, entry.pw_gid)
    return UnixAccount(entry.pw_name, entry.pw_uid, entry.pw_gid, tuple(groups))


def own() -> UnixAccount:
    """Return the user of this process."""
    return UnixAccount("root", os.getuid(), os.getgid())


@contextlib.contextmanager
def acting_as(account: UnixAccount) -> Iterator[None]:
    """Open files and sockets with the rights of a user, in all threads."""
    if account.uid == os.geteuid():
        yield
        return
    groups = os.getgroups()
    os.setgroups(account.groups)
    os.setegid(account.gid)
    os.seteuid(account.uid)
    try:
        yield
    finally:
        os.seteuid(os.getuid())
        os.setegid(os.getgid())
        os.setgroups(groups)


def read(path: Path | str) -> str:
    """Return the text of a regular file, with its line endings. Raises OSError."""
    with os.fdopen(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb") as stream:
        status = os.fstat(stream.fileno())
        if not stat.S_ISREG(status.st_mode):
            raise OSError(errno.EINVAL, "Not a regular file", str(path))
        if status.st_size > _LARGEST:
            raise OSError(errno.EFBIG, f"Larger than the limit of {_LARGEST >> 20} MiB", str(path))
        return stream.read().decode(errors="surrogateescape")


def read_as(account: UnixAccount, path: Path | str) -> str:
    """Return the text of a file; empty if the user cannot read it."""
    with acting_as(account), contextlib.suppress(OSError):
        return read(path)
    return ""
