"""Logs in to a machine that may still boot, and learns its host key on first use."""

import contextlib
import re
from dataclasses import dataclass
from pathlib import Path

from etcd_component.model.login import Login
from etcd_component.ssh import client, trial
from etcd_component.ssh.config import DEFAULT_USER, HostConfig
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.key_format import fingerprint

_SECONDS = 15


@dataclass(frozen=True, slots=True)
class Answer:
    """The result of one attempt."""

    login: Login
    """After a success, with the host keys and the private keys that were used."""
    output: str = ""
    problem: str = ""
    """Why it failed; empty after a success."""
    mismatch: Login | None = None
    """The machine or its bastion, if that has another host key than expected."""
    is_denied: bool = False
    """Whether the server has refused the login."""


def offered_key(host: HostConfig, bastion: Login | None) -> str:
    """The host key of whatever answers, which is offered no key of ours. Raises InspectionError.

    Unlike `ssh-keyscan`, this works through a bastion that gives no shell.
    """
    login = Login(host.host, host.port, host.user or DEFAULT_USER, bastion=bastion, first_use=True)
    with client.prepared(login, dial_seconds=10) as ssh_client:
        _, _, log = client.run_command(ssh_client, "exit 0", b"", 2 * _SECONDS)
        with contextlib.suppress(FileNotFoundError):
            if key := ssh_client.with_host_keys(login).host_key:
                return key
    raise InspectionError(log.strip().partition("\n")[0][:300].rstrip(".\r") or "no answer")


def attempt(login: Login, command: str, stdin: str, directory: Path) -> Answer:
    """Run a command that may be repeated. Keys are kept below `directory` meanwhile.

    A host key is learned from a successful login, and confirmed by a second one: cloud-init may
    replace the image's key until it has installed the user's. Raises InspectionError if `ssh`
    cannot be run.
    """
    answer = _run(login, command, stdin, directory)
    if answer.problem or not login.lacks_host_key:
        return answer
    confirmed = _run(answer.login, command, stdin, directory)
    if confirmed.problem:
        return Answer(login, problem=confirmed.problem, is_denied=confirmed.is_denied)
    return confirmed


def _run(login: Login, command: str, stdin: str, directory: Path) -> Answer:
    with client.prepared(login, directory) as ssh_client:
        try:
            status, output, log = client.run_command(ssh_client, command, stdin.encode(), _SECONDS)
        except InspectionError as error:
            return Answer(login, problem=str(error))
        if status == 0:
            return Answer(trial.settled(ssh_client.with_host_keys(login)), output)
    if advice := client.other_user(log):
        return Answer(login, problem=advice)
    if "Host key verification failed" in log:
        hop = login.bastion if login.bastion and " for bastion " in log else login
        offered = re.search(r"SHA256:[\w+/]+", log)
        problem = (
            f"the host key of {hop.host} port {hop.port} has changed"
            f" from {fingerprint(hop.host_key or '')}" + (f" to {offered[0]}" if offered else "")
        )
        return Answer(login, problem=problem, mismatch=hop)
    # Behind a bastion, the cause comes before the lines about the closed tunnel.
    lines = [line.strip() for line in (log or output).splitlines() if "UNKNOWN port" not in line]
    said = "; ".join([*filter(None, lines)][-2:])
    if not said:
        return Answer(login, problem="the login was denied, as with /run/nologin", is_denied=True)
    problem = said[:300].rstrip(".")
    return Answer(login, problem=problem, is_denied="denied" in said)
