"""Running a function as another user, in a child process."""

from __future__ import annotations

import contextlib
import os
import pwd
from dataclasses import dataclass
from typing import TYPE_CHECKING, NoReturn

if TYPE_CHECKING:
    from collections.abc import Callable

NOBODY = 65534
_LIMIT = 1 << 16


@dataclass(frozen=True)
class UnixUser:
    """A user and its groups, by ID."""

    uid: int
    gid: int
    groups: tuple[int, ...] = ()


def user(name: str) -> UnixUser:
    """Return the IDs of a user; those of `nobody` if the user does not exist."""
    try:
        entry = pwd.getpwnam(name)
    except KeyError:
        return UnixUser(NOBODY, NOBODY)
    return UnixUser(entry.pw_uid, entry.pw_gid, tuple(os.getgrouplist(name, entry.pw_gid)))


def run_as(user: UnixUser, do: Callable[[], str]) -> str:
    """Run a function as a user with umask 077, and return its result. Raises OSError.

    It runs in a forked child, so it must not use locks or threads of this process, and its changes
    in memory are lost.
    """
    reading, writing = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(reading)
        _run_in_child(user, do, writing)
    os.close(writing)
    with os.fdopen(reading, "rb") as stream:
        kind, _, text = stream.read(_LIMIT).decode(errors="replace").partition(":")
    os.waitpid(child, 0)
    if kind == "done":
        return text
    number, _, name = text.partition(":")
    raise OSError(int(number or 0), os.strerror(int(number or 0)), name)


def _run_in_child(user: UnixUser, do: Callable[[], str], writing: int) -> NoReturn:
    answer = "failed::"
    try:
        os.setgroups(user.groups)
        os.setgid(user.gid)
        os.setuid(user.uid)
        os.umask(0o077)
        answer = f"done:{do()}"
    except OSError as error:
        answer = f"failed:{error.errno or 0}:{error.filename or ''}"
    finally:
        with contextlib.suppress(OSError):
            os.write(writing, answer.encode(errors="replace")[:_LIMIT])
        os._exit(0)
