"""The system users that run etcd and the monitor."""

from __future__ import annotations

import grp
import pwd
from pathlib import Path

from etcd_component.agent.system.process import run
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.service import SERVICE_USER

COMMENT = "etcd (etcd-node)"
"""The comment of a user that etcd-node created."""


def make_user(name: str = SERVICE_USER, comment: str = COMMENT) -> None:
    """Create a system user and its group, if they do not exist. Raises Refusal."""
    if not exists(name):
        _create(name, comment)
    # An existing user may have another primary group. The files and the unit need a group with the
    # user's name, so create that group if it is missing.
    elif not (_has_group(name) or run("groupadd", "--system", name).ok or _has_group(name)):
        refuse(f"the group {name} cannot be created. Create it manually, and run this again")
    # Sync /etc, because useradd flushes its files but not the renames that put them in place.
    files.synchronize(Path("/etc"))


def _create(name: str, comment: str) -> None:
    done = run(
        "useradd",
        "--system",
        # The group may remain from a deleted user. Reuse it then, because --user-group would fail.
        *(["--gid", name] if _has_group(name) else ["--user-group"]),
        *("--home-dir", "/", "--no-create-home", "--shell", "/usr/sbin/nologin"),
        *("--comment", comment, name),
    )
    # Ignore useradd's exit status: another cluster's run may have created the user at the same
    # time.
    if not exists(name):
        refuse(
            f"the user {name} cannot be created: {done.err.strip() or done.status}. Create it"
            " manually as a system user, and run this again"
        )


def exists(name: str) -> bool:
    """Return whether the user exists."""
    try:
        pwd.getpwnam(name)
    except KeyError:
        return False
    return True


def name_of(uid: int) -> str:
    """Return the name of a user, or the ID as text if there is no such user."""
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)


def _has_group(name: str) -> bool:
    try:
        grp.getgrnam(name)
    except KeyError:
        return False
    return True
