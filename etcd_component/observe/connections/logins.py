"""Tests of whether an SSH login in the state still works, and which current login replaces it.

Pulumi deletes a resource with the login that the state has for it, and the program cannot supply
another. An outdated login therefore makes the deletion fail.
"""

import re
import shutil
import time
from collections.abc import Collection, Iterable
from dataclasses import replace
from subprocess import TimeoutExpired
from typing import Final

from etcd_component.ssh import Login, client, dial
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.diagnosis.failures import Kind
from etcd_component.ssh.errors import InspectionError, WorkstationError
from etcd_component.ssh.sudo import sudoers
from etcd_component.status.collect import nodes

SECONDS = 9
"""The timeout of one attempt."""
_TICKS: Final = 100
"""The clock ticks per second in the files of /proc."""


def problem(login: Login) -> str:
    """Return why a login or its sudo fails; empty if it works or cannot be tested here.

    Raises WorkstationError if this machine is the cause.
    """
    try:
        return nodes.login_failure(login, SECONDS)
    except InspectionError as error:
        if isinstance(error.__context__, TimeoutExpired):
            return str(error)
        if login.uses_openssh:  # The update runs the same `ssh`, so report the failure.
            if shutil.which("ssh") is None:
                raise WorkstationError(
                    "`ssh` is not installed on this machine. Fix: install OpenSSH's client"
                ) from None
            return str(error) if failures.kind_of(str(error)) else failures.failure(str(error))
        # This test needs `ssh` and perhaps an SSH agent, but Pulumi's built-in client may work
        # without them. So report a problem only if no SSH server answers.
        return "no SSH server answers" if dial.lacks_server(login) else ""


def has_gone_away(login: Login, since: float) -> bool:
    """Return whether a machine has gone silent or rebooted since the monotonic time `since`."""
    try:
        status, output, log = client.run_once(login, "cat /proc/uptime /proc/1/stat", b"", SECONDS)
    except InspectionError as error:
        return isinstance(error.__context__, TimeoutExpired) and not failures.kind_of(str(error))
    # Subtract the start time of the init process, because a container has the uptime of its host.
    # With `hidepid`, that process is not shown, and the uptime alone is used.
    if times := re.search(r"(?s)(\d+\.\d+) \d+\.\d+\n(?:.*?\) (?:\S+ ){19}(\d+))?", output):
        return float(times[1]) - int(times[2] or 0) / _TICKS < time.monotonic() - since
    return status == client.UNREACHABLE and not failures.diagnose_login(login, log)


def candidates(recorded: Login, today: Iterable[Login], state: Collection[Login]) -> list[Login]:
    """Return the logins that may have replaced a recorded one.

    `today` holds the currently declared logins, and `state` all recorded ones. If the recorded
    machine is still declared, the candidates are its logins. Otherwise they combine the user, key,
    bastion and port of each declared machine with the recorded host and host key.
    """
    logins = [each for login in today for each in (login, *login.alternatives)]
    place = recorded.host, recorded.port
    found = [login for login in logins if (login.host, login.port) == place]
    if not found:
        # Skip the ports that other recorded logins use on this host. Behind NAT, they lead to other
        # machines.
        taken = {login.port for login in state if login.host == recorded.host}
        found = [
            replace(login, host=recorded.host, port=port, host_key=recorded.host_key)
            for login in logins
            for port in (recorded.port, *{login.port} - taken)
        ]
    return [login for login in dict.fromkeys(found) if not login.lacks_host_key]


def find_successor(
    recorded: Login, today: Iterable[Login], state: Collection[Login]
) -> Login | None:
    """Return the first of the `candidates` that differs from the recorded login and works."""
    others = (login for login in candidates(recorded, today, state) if login != recorded)
    return next((login for login in others if not problem(login)), None)


def explain_outdated(recorded: Login, today: Iterable[Login], state: Collection[Login]) -> str:
    """Return why a recorded login fails although its machine is up; empty otherwise.

    The result is a `Failure` if that failure's remedy applies, and a plain text if the state needs
    another login.
    """
    reason = problem(recorded)
    if sudoers.is_password_failure(reason):
        return reason
    kind = failures.kind_of(reason)
    # With the built-in SSH client, a denial means that the key in the state is wrong. With OpenSSH,
    # users fix a denial in their own SSH setup, so the state is outdated only if another declared
    # login works.
    has_wrong_key = kind is Kind.DENIED and not recorded.uses_openssh
    if has_wrong_key or (reason and find_successor(recorded, today, state)):
        return reason.problem if isinstance(reason, failures.Failure) else reason
    return reason if kind in {Kind.DENIED, Kind.HOST_KEY, Kind.SUDO} else ""
