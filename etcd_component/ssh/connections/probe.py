"""Tries a login on a machine that may still be booting, and learns its host key on first use."""

import contextlib
from dataclasses import dataclass
from pathlib import Path

from etcd_component.advice.remedy import NO_REMEDY, Remedy
from etcd_component.model.login import Login
from etcd_component.ssh import client, launcher_log
from etcd_component.ssh.credentials import trial
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.diagnosis.equal_failures import quoted
from etcd_component.ssh.diagnosis.failures import Kind
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.settings import route
from etcd_component.ssh.sudo import sudoers
from etcd_component.ssh.trust import handshake

_SECONDS = 15
PAUSE_AFTER_DENIAL = 6.0
"""The seconds between attempts after a refused login.

sshd blocks a client whose logins fail more often than every 5 s (PerSourcePenalties).
"""
RUNS_CLOUD_INIT = "-e /run/cloud-init/status.json -a ! -e /run/cloud-init/result.json"
"""The arguments of `test` for a machine that cloud-init is still setting up."""


@dataclass(frozen=True, slots=True)
class Answer:
    """The result of one attempt."""

    login: Login
    """The login. After a success it has the host keys and the private keys that were used."""
    output: str = ""
    problem: str = ""
    """Why the attempt failed; empty after a success."""
    mismatch: Login | None = None
    """The machine or bastion whose host key differs from the expected one, if any."""
    is_denied: bool = False
    """Whether the server has refused the login."""
    remedy: Remedy = NO_REMEDY
    """The fix for the problem, if it is known."""
    answered_by: str = ""
    """After a host key mismatch, the name of the stack's other machine that owns the offered key.

    Empty if no such machine is known.
    """
    is_of_sudo: bool = False
    """Whether the login has worked, but sudo has failed."""

    @property
    def is_of_password(self) -> bool:
        """Whether sudo lacks the right password. Retries in this run then cannot help."""
        return sudoers.is_password_failure(self.problem)


def offered_key(hop: Login, key_type: str = "") -> str:
    """Return the host key that a machine offers, without sending it any of our keys.

    Unlike `ssh-keyscan`, this works through a bastion that gives no shell, and through every proxy
    of OpenSSH's transport. A key of `key_type` is preferred. Raises InspectionError.
    """
    if hop.uses_openssh:
        login, (key, log) = hop, handshake.fetch_host_key(hop, key_type)
    else:
        login, key = Login(hop.host, hop.port, hop.user, bastion=hop.bastion, first_use=True), ""
        with client.open_temporary(login, dial_seconds=10, key_type=key_type) as ssh_client:
            _, _, log = client.run_command(ssh_client, "exit 0", b"", 2 * _SECONDS)
            with contextlib.suppress(FileNotFoundError):
                key = ssh_client.with_host_keys(login).host_key or ""
    if key:
        return key
    ended = launcher_log.read(log)
    raise InspectionError(
        failures.diagnose_login(login, log)
        or launcher_log.quotation(ended.before if ended else log)
        or "no answer"
    )


def attempt(login: Login, command: str, stdin: str, directory: Path) -> Answer:
    """Log in and run a command, which must be safe to repeat.

    A host key is learned from a successful login, and confirmed by a second one, because cloud-init
    may replace the image's host key until it has installed the user's key. Private keys are kept
    below `directory` during the attempt. Raises InspectionError if `ssh` cannot be run.
    """
    answer = _run(login, command, stdin, directory)
    if answer.problem or not login.lacks_host_key:
        return answer
    confirmed = _run(answer.login, command, stdin, directory)
    if confirmed.problem:
        return Answer(login, problem=confirmed.problem, is_denied=confirmed.is_denied)
    return confirmed


def _run(login: Login, command: str, stdin: str, directory: Path) -> Answer:
    with client.open_temporary(login, directory) as ssh_client:
        try:
            status, output, log = client.run_command(ssh_client, command, stdin.encode(), _SECONDS)
        except InspectionError as error:
            return Answer(login, problem=str(error))
        if status == 0:
            return Answer(trial.narrow_keys(ssh_client.with_host_keys(login)), output)
    if advice := client.other_user_advice(log):
        return Answer(login, problem=advice)
    if status == client.UNREACHABLE:
        failed = failures.diagnose_login(login, log)
    else:
        failed = sudoers.refusal(route.effective_login(login), log)
    if failed:
        hop = login.bastion if failed.at_bastion else login
        mismatch = hop if failed.kind is Kind.HOST_KEY else None
        is_denied = failed.kind is Kind.DENIED or failures.is_from_sshd(log)
        return Answer(
            login,
            "",
            failed.problem,
            mismatch,
            is_denied,
            failed.remedy,
            failed.answered_by,
            is_of_sudo=failed.kind is Kind.SUDO,
        )
    if (ended := launcher_log.read(log)) and ended.words:
        return Answer(login, problem=quoted(ended.words, login.host))
    # Behind a bastion, the log ends with lines about the closed tunnel ("UNKNOWN port"). Drop them,
    # so that the last lines name the cause.
    lines = [line.strip() for line in (log or output).splitlines() if "UNKNOWN port" not in line]
    said = quoted("; ".join([*filter(None, lines)][-2:])[:300].rstrip("."), login.host)
    return Answer(login, problem=said or f"the login ended with status {status}")
