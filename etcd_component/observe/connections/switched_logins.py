"""The test of a new login when a stack switches between OpenSSH and the built-in SSH client."""

from dataclasses import dataclass
from typing import Final

from etcd_component.observe.connections.logins import SECONDS
from etcd_component.remote_agent.command_line import labelled_value, with_sudo
from etcd_component.ssh import Login, client
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudo_password, sudoers

# Identify a machine by its boot ID and its network namespace, because containers share the boot ID
# of their host.
_SCRIPT: Final = (
    b'echo "etcd-machine: $(id -u) $(cat /proc/sys/kernel/random/boot_id)'
    b' $(readlink /proc/self/ns/net)"\n'
)


@dataclass(frozen=True, slots=True)
class Comparison:
    """The result of trying both logins."""

    problem: str = ""
    """Why the new login cannot be used; empty if it can."""
    has_worked: bool = True
    """Whether the recorded login works."""


def compare(recorded: Login, new: Login, *, is_server: bool = False) -> Comparison:
    """Try both logins, and return whether `new` can replace `recorded`.

    The new login must become root, and reach the same machine. `is_server` is true for a machine
    that runs a client of etcd.
    """
    if is_server:
        recorded, new = sudo_password.for_server(recorded), sudo_password.for_server(new)
    # If the new login has a sudo password, try the recorded login without sudo. The built-in
    # transport cannot pass that password, which may be the reason for the switch.
    before, _ = _identify_machine(recorded, as_root=not sudo_password.is_usable(new))
    after, problem = _identify_machine(new, as_root=True)
    if is_server and sudoers.is_password_failure(problem):
        return Comparison(problem, has_worked=False)
    if before and after and before != after:
        problem = "it reaches another machine than the login in the state"
    return Comparison(problem, has_worked=bool(before))


def _identify_machine(login: Login, *, as_root: bool) -> tuple[str, str]:
    """Return the machine's identity and why the login fails. One of the two is empty."""
    line = with_sudo("sh -s", sudo=login.sudo and as_root)
    try:
        status, printed, log = client.run_once(login, line, _SCRIPT, SECONDS)
    except InspectionError as error:
        return "", str(error)
    uid, _, identity = labelled_value(printed, "etcd-machine").partition(" ")
    if status:
        return "", failure_reason(login, status, log, printed)
    if not uid.isdecimal():
        return "", "the login runs no commands"
    if as_root and int(uid):
        return "", sudoers.not_root_failure(route.effective_login(login))
    return identity, ""
