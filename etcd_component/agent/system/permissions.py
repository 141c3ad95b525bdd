"""Whether another user may open a file, judged from its mode without becoming that user.

`privileges.run_as` cannot be used for this: it forks, which is unsafe while other threads run, and
it needs capabilities that the agent lacks when a systemd timer starts it.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import struct
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.system.privileges import UnixUser

# See ioctl_iflags(2). The numbers are the same on x86_64 and arm64.
_GET_FLAGS, _IMMUTABLE_OR_APPEND_ONLY = 0x80086601, 0x30


def denies(path: Path, user: UnixUser, access: int) -> bool:
    """Return whether the file's mode denies `user` an access such as `os.R_OK`.

    Return False if the file is missing, or if an ACL could grant the access.
    """
    try:
        status = path.stat()
    except OSError:
        return False
    owner, group, others = (status.st_mode >> shift for shift in (6, 3, 0))
    if status.st_uid == user.uid:
        granted = owner
    elif _has_acl(path):
        granted = group | others  # With an ACL, the group bits are its mask.
    else:
        granted = group if status.st_gid in {user.gid, *user.groups} else others
    return granted & access != access


def _has_acl(path: Path) -> bool:
    with contextlib.suppress(OSError):
        return any("acl" in name for name in os.listxattr(path))
    return False


def is_immutable(path: Path) -> bool:
    """Return whether `chattr` has made the file immutable or append-only."""
    with contextlib.suppress(OSError), contextlib.ExitStack() as opened:
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_NOFOLLOW)
        opened.callback(os.close, descriptor)
        (flags,) = struct.unpack_from("i", fcntl.ioctl(descriptor, _GET_FLAGS, bytes(8)))
        return bool(flags & _IMMUTABLE_OR_APPEND_ONLY)
    return False
