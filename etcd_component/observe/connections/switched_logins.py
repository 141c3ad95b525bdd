"""Whether a machine's login of the other transport can take the place of the recorded one."""

import re
from dataclasses import dataclass
from typing import Final

from etcd_component.observe.connections.logins import SECONDS
from etcd_component.remote_agent.command_line import with_sudo
from etcd_component.ssh import Login, client, route, sudoers
from etcd_component.ssh.errors import InspectionError
from etcd_component.status.collect import nodes

# Containers share the boot ID of their host, but not its network namespace.
_SCRIPT: Final = (
    b'echo "machine: $(id -u) $(cat /proc/sys/kernel/random/boot_id) $(readlink /proc/self/ns/net)"'
    b"\n"
)


@dataclass(frozen=True, slots=True)
class Comparison:
    """The result of trying both logins."""

    problem: str = ""
    """Why the new login cannot be used; empty if it can."""
    has_worked: bool = True
    """Whether the recorded login works."""


def compared(recorded: Login, new: Login) -> Comparison:
    """Log in with both, and check that they reach the same machine as root."""
    (before, _), (after, problem) = _machine(recorded), _machine(new)
    if before and after and before != after:
        problem = "it reaches another machine than the login in the state"
    return Comparison(problem, has_worked=bool(before))


def _machine(login: Login) -> tuple[str, str]:
    """Return what identifies the running machine, or else why the login fails."""
    line = with_sudo("sh -s", sudo=login.sudo)
    try:
        status, printed, log = client.run_once(login, line, _SCRIPT, SECONDS)
    except InspectionError as error:
        return "", str(error)
    found = re.search(r"^machine: (\d+) (.*)", printed, re.MULTILINE)
    if status:
        return "", nodes.failure_reason(login, status, log, printed)
    if not found:
        return "", "the login runs no commands"
    return ("", sudoers.not_root(route.effective(login))) if int(found[1]) else (found[0], "")
