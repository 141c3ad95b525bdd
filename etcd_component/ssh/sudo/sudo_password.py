"""What the program knows about a password for sudo. Only the launcher obtains and sends it."""

import os
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from etcd_component.model.login import Login, SudoAttempt
from etcd_component.ssh.workstation import processes

ASKPASS: Final = "ETCD_SUDO_ASKPASS"
"""The variable that names the program which prints the password."""
RUN: Final = "ETCD_SUDO_RUN"
"""The variable with the process ID that identifies a run.

The launcher remembers a refused password as long as that process lives.
"""
SECONDS: Final = 60
"""Extra time for a command: 30 s for the askpass program, and the rest for sudo."""


def is_given() -> bool:
    """Return whether the user has named an askpass program, or has typed the password."""
    return bool(os.environ.get(ASKPASS))


def is_usable(login: Login) -> bool:
    """Return whether the launcher can give a password if this login's sudo asks for one."""
    return is_given() and login.uses_openssh and login.sudo


def environment() -> dict[str, str]:
    """Return the variable that puts our own launchers into the same run as Pulumi's steps."""
    if not is_given() or os.environ.get(RUN):
        return {}
    return {RUN: str(processes.find_engine_pid() or os.getpid())}


def for_server(login: Login) -> Login:
    """Return the login for use on a client's server.

    Its password attempts count separately, so that a refusal there does not block the steps on
    etcd's nodes.
    """
    return replace(login, sudo_attempt=SudoAttempt.SERVERS)


def as_recorded(login: Login, launcher: str) -> Login:
    """Return the login as it works with a step's recorded launcher.

    The launcher of release 0.7 cannot give a password.
    """
    if launcher and ASKPASS not in launcher:
        return replace(login, sudo_attempt=SudoAttempt.NONE)
    return login


def distinct_logins(logins: Iterable[Login]) -> list[Login]:
    """Return the logins without duplicates.

    If any copy of a login cannot give a password to sudo, that copy is the one kept.
    """
    ordered = sorted(logins, key=lambda each: each.sudo_attempt is not SudoAttempt.NONE)
    return [*dict.fromkeys(ordered)]
