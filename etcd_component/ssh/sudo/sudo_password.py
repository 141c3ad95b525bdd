"""Whether a password for sudo is available. This process never sends the password itself.

The launcher, our shell script around `ssh`, gets the password from an askpass program and sends it.
A step is one command that Pulumi runs through the launcher.
"""

import os
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from etcd_component.model.login import Login, SudoAttempt
from etcd_component.ssh.workstation import processes

ASKPASS: Final = "ETCD_SUDO_ASKPASS"
"""The variable that names the program which prints the password."""
RUN: Final = "ETCD_SUDO_RUN"
"""The environment variable with the process ID that identifies one run, such as an update.

The launcher remembers a refused password as long as that process lives.
"""
SECONDS: Final = 60
"""The extra seconds for a command whose sudo may ask for a password.

Of those, 30 are for the askpass program, and the rest for sudo.
"""


def is_given() -> bool:
    """Return whether the user has named an askpass program, or has typed the password."""
    return bool(os.environ.get(ASKPASS))


def is_usable(login: Login) -> bool:
    """Return whether the launcher can give a password if this login's sudo asks for one."""
    return is_given() and login.uses_openssh and login.sudo


def environment() -> dict[str, str]:
    """Return the variable `RUN` for the launchers that this process starts, if it is needed.

    They then share the run ID of Pulumi's steps, so that a refused password is remembered for both.
    """
    if not is_given() or os.environ.get(RUN):
        return {}
    return {RUN: str(processes.find_engine_pid() or os.getpid())}


def for_server(login: Login) -> Login:
    """Return the login for use on a machine that runs a client of etcd.

    Its password attempts count separately, so that a refusal there does not block the steps on
    etcd's nodes.
    """
    return replace(login, sudo_attempt=SudoAttempt.SERVERS)


def as_recorded(login: Login, launcher: str) -> Login:
    """Return the login, marked as unable to give a password if `launcher` cannot give one.

    `launcher` is the script that a step has recorded in the state. That of release 0.7 has no
    support for passwords.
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
