"""What the program knows of a password for sudo. Only the launcher asks for it, and sends it."""

import os
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from etcd_component.model.login import Login, SudoAttempt
from etcd_component.ssh.workstation import processes

ASKPASS: Final = "ETCD_SUDO_ASKPASS"
"""The variable that names the program which prints the password."""
RUN: Final = "ETCD_SUDO_RUN"
"""The variable with the ID of the process for whose life the launcher remembers a refusal."""
SECONDS: Final = 60
"""What a command gets in addition to its limit: 30 s for that program, and the rest for sudo."""


def is_given() -> bool:
    """Return whether the person has named a program, or has typed the password."""
    return bool(os.environ.get(ASKPASS))


def is_usable(login: Login) -> bool:
    """Return whether the launcher answers if the sudo of this login asks."""
    return is_given() and login.uses_openssh and login.sudo


def environment() -> dict[str, str]:
    """Return the variable by which our own launchers belong to the same run as Pulumi's steps."""
    if not is_given() or os.environ.get(RUN):
        return {}
    return {RUN: str(processes.engine() or os.getpid())}


def on_server(login: Login) -> Login:
    """Return the login on a client's server, where a refusal must not hold up etcd."""
    return replace(login, sudo_attempt=SudoAttempt.SERVERS)


def as_recorded(login: Login, launcher: str) -> Login:
    """Return the login as a step has it with this launcher. That of 0.7 gives no password."""
    if launcher and ASKPASS not in launcher:
        return replace(login, sudo_attempt=SudoAttempt.NONE)
    return login


def distinct(logins: Iterable[Login]) -> list[Login]:
    """Return each of the steps' logins once, without a password if any of its steps gives none."""
    ordered = sorted(logins, key=lambda each: each.sudo_attempt is not SudoAttempt.NONE)
    return [*dict.fromkeys(ordered)]
