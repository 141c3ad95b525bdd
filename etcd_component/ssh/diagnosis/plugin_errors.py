"""Explanations for connection errors of Pulumi's `command` provider (the plugin).

The plugin runs each step, which is one command on a machine. It connects with its built-in SSH
client, or runs the launcher, our shell script around OpenSSH.
"""

import re
from collections.abc import Callable
from typing import Final

from etcd_component.advice.text import Text
from etcd_component.model.login import Login, Transport
from etcd_component.ssh import launcher, launcher_log
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.diagnosis.failures import Failure, Kind, closed_port_advice
from etcd_component.ssh.errors import WorkstationError
from etcd_component.ssh.sudo import sudoers
from etcd_component.ssh.workstation import local_failures

_LOST: Final = re.compile(
    r"without exit status|connection (lost|closed|reset|timed out)|broken pipe|\bEOF\b",
    re.IGNORECASE,
)
_SILENT: Final = re.compile(
    r"failed attempts: (dial tcp |ssh: rejected: connect failed"
    r"|ssh: handshake failed: (EOF|read tcp .*reset by peer))"
)
_BASTION: Final = re.compile(r"proxy: after \d+ failed attempts: ")
_REFUSED: Final = re.compile(
    r"handshake failed: ssh: host key mismatch|sudo: (sorry|(command )?not found)"
)
_NO_LOGIN: Final = re.compile(r"failed attempts: ")
"""Matches the plugin's error after all its attempts to log in have failed.

Like the patterns above, it matches text from Go's SSH, SFTP and TCP libraries.
"""
_NO_DESCRIPTOR: Final = "too many open files"
_CLOSED: Final = "does not answer over SSH"
_DIALLED: Final = re.compile(r"dial tcp \[?(\S+?)\]?:(\d+): ")
KILLED: Final = "signal: killed"
"""The error of a launcher that the plugin has killed, as it does at the first Ctrl-C."""
_LAUNCHER_FAILED: Final = "exit status 255"
_AGAIN: Final = Text("Then run {pulumi:up} again, which repeats the step safely")
_MEND_PROXY: Final = "check the proxy, and that it reaches the sshd of that machine. " + _AGAIN
_MAY_FORBID: Final = "Its bastion answers, but may forbid the way (AllowTcpForwarding, PermitOpen)"
_PREVIEW: Final = Text("the host key or sudo stops the login; {pulumi:preview} shows the fix")
_BUILTIN_FAILED: Final = "Process exited with status"
_NOT_ENOUGH: Final = Text("If that is not enough, {pulumi:preview} shows the fix")
_NO_EXEC: Final = Text(
    "it could not start a program, for which noexec in sudoers is one cause;"
    " {etcd-cluster:preflight} checks that, and shows the fix"
)


def explanation(
    step: str, address: str, port: int, error: str, sign_of_life: Callable[[str], str]
) -> str:
    """Explain a failed connection or login, or an interrupted step; empty for other errors.

    `address` is empty if it is unknown, and `port` is the SSH port. `sign_of_life` returns any
    evidence that the machine at an address runs.
    """
    # Cut off the command line and its output, which could match any pattern.
    own = re.split(r': running "|\n', error)[0]
    if own.endswith(KILLED):
        return Text(
            "{step} was interrupted, and counts as failed even if it has finished on its machine."
            " Fix: run {pulumi:up} again, which repeats the step safely",
            step=step,
        )
    try:
        cause = _find_cause(own, address, port, error, sign_of_life)
    except WorkstationError as local:
        cause = str(local)
    return cause and Text("{step}: {cause}", step=step, cause=cause)


def _find_cause(
    own: str, address: str, port: int, error: str, sign_of_life: Callable[[str], str]
) -> str:
    """Return the cause and its fix. `own` is the plugin's part of the error."""
    if own.endswith(_LAUNCHER_FAILED):
        return _explain_launcher(address, error.partition("\n")[2], sign_of_life)
    if _NO_DESCRIPTOR in own:
        return local_failures.TOO_MANY_FILES
    if cause := _explain_login(error) or _explain_forwarding(own, address, port):
        return cause
    is_silent = bool(_SILENT.search(own))
    if not (is_silent or (_LOST.search(own) and not _NO_LOGIN.search(own))):
        return ""
    if dialled := _DIALLED.search(own):
        address, port = address or dialled[1], int(dialled[2])
    # "ssh: rejected" comes from a bastion that runs but cannot reach the machine. So blame the
    # bastion only without that text.
    if _BASTION.search(own) and "ssh: rejected: " not in own:
        mend = f"{closed_port_advice(port)}. " + _AGAIN
        return f"the bastion {_CLOSED}. Fix: start it if it is off; otherwise " + mend
    return _explain_unreachable_machine(address, port, sign_of_life(address), is_silent=is_silent)


def _explain_login(error: str) -> str:
    if sudoers.BAD_ACCOUNT.search(error):
        return "the login's account is locked or has expired; " + sudoers.PASSWORD_HELP
    if sudoers.ASKS.search(error):
        is_builtin = _BUILTIN_FAILED in error
        way = sudoers.SWITCH_AND_GIVE_PASSWORD if is_builtin else sudoers.GIVE_PASSWORD
        return Text(
            "sudo asks for a password. Fix: {way}. {otherwise}; {help}",
            way=way,
            otherwise=_NOT_ENOUGH,
            help=sudoers.PASSWORD_HELP,
        )
    if _REFUSED.search(error):
        return _PREVIEW
    # If sudo's noexec keeps `etcd-node` from starting Python, `etcd-node` reports Python as
    # missing. So under sudo, treat that report as a sign of noexec too.
    is_stopped = sudoers.NO_EXEC.search(error) or launcher_log.starts_no_python(error)
    return _NO_EXEC if is_stopped and 'running "sudo ' in error else ""


def _explain_forwarding(error: str, address: str, port: int) -> str:
    if f"ssh: rejected: {failures.PROHIBITED}" not in error:
        return ""
    return _with_fix(failures.forwarding_forbidden("the bastion", address or "its machine", port))


def _explain_launcher(address: str, log: str, sign_of_life: Callable[[str], str]) -> str:
    if not (ended := launcher_log.read(log)):
        return ""  # The launcher's other errors explain themselves, so add nothing.
    # Check for a full local disk here, because the launchers of earlier releases do not report it.
    launcher.require_own_directory()
    address = address or ended.host
    login = Login(ended.host, ended.port, ended.user, transport=Transport.OPENSSH)
    failed = failures.diagnose_login(login, log)
    if failed is None:
        text = _explain_unreachable_machine(
            address, ended.port, sign_of_life(address), is_silent=not ended.is_lost
        )
        if failures.UNRESOLVED in log:
            return f"{ended.host} cannot be resolved: {failures.CHECK_NAME}. Otherwise " + text
        return text + f". {_MAY_FORBID}" if ended.ends_at_last_hop else text
    # Refer the user to a preview. The fix depends on the host keys that the state records for the
    # machine and its bastion, which are not known here.
    if failed.kind is Kind.HOST_KEY or " for bastion " in log:
        return _PREVIEW
    if failed.kind is Kind.UNCLEAR and (sign := sign_of_life(address)):
        return (
            f"the machine {address} runs ({sign}), but " + failed.problem + ". Fix: " + _MEND_PROXY
        )
    return _with_fix(failed)


def _with_fix(failed: Failure) -> str:
    return failed.problem + ". Fix: " + failed.remedy + ". " + _AGAIN


def _explain_unreachable_machine(address: str, port: int, sign: str, *, is_silent: bool) -> str:
    machine = f"the machine {address}" if address else "its machine"
    mend = f"{closed_port_advice(port)}. " + _AGAIN
    if sign:
        event = _CLOSED if is_silent else "its SSH connection was lost during this step"
        return f"{machine} runs ({sign}), but {event}. Fix: " + mend
    if is_silent:
        event = f"{_CLOSED}, and whether it runs at that address is unknown"
    else:
        event = "went away during this step, or only the connection did"
    return Text(
        "{machine} {event}. Fix: start it if it is off; otherwise {mend}. Only if it is"
        " gone for good, see"
        " `etcd-cluster help dead-machine/replace-a-machine-that-will-never-come-back`",
        machine=machine,
        event=event,
        mend=mend,
    )
