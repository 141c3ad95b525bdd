"""Inspection of nodes over SSH: runs `etcd-node facts` with the system's `ssh`."""

import time
from collections.abc import Sequence
from dataclasses import replace
from typing import BinaryIO

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.model.login import Login
from etcd_component.remote_agent import command_line
from etcd_component.shared.io.output import AskAnother
from etcd_component.shared.machine.python import INSTALL_PYTHON
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import client, failures, launcher_log, route, sudoers
from etcd_component.ssh.client import SshClient
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.failures import Kind, failure
from etcd_component.status.collect.facts import parse

SECONDS = 9
"""Limit of a login."""
_INSPECTION_SECONDS = SECONDS + 16
"""The agent reports within 12 s of its start, whatever hangs; this must not cut it short."""
LIST_SECONDS = 300
"""Limit for listing backups, in targets that may be slow. ssh notices a dead node sooner."""

_COMMAND_NOT_FOUND = 127
"""Exit status of a shell."""


class AgentError(InspectionError):
    """The node was reached, and the agent has failed there."""


class DeclinedError(AgentError):
    """The agent leaves the command to another member."""


def inspect(
    cluster: str, data_dir: str, node: Login | SshClient, *, is_brief: bool = True
) -> Facts | str:
    """The facts about an instance, whose node may be new; a text is why it was not inspected."""
    # The data directory is an argument, because a wiped node has no configuration that names it.
    arguments = ["facts", "--cluster", cluster, "--data", data_dir, *(["--brief"] * is_brief)]
    asked = time.time()
    try:
        facts = parse(run_agent(node, arguments, _INSPECTION_SECONDS))
    except InspectionError as error:
        return str(error)
    clock = replace(facts.readings.clock, asked=asked, answered=time.time())
    return replace(facts, readings=replace(facts.readings, clock=clock)) if clock.read else facts


def run_agent(
    node: Login | SshClient, arguments: Sequence[str], seconds: float, stdin: bytes | BinaryIO = b""
) -> str:
    """The output of a command of the agent. Raises InspectionError if it fails.

    The agent is sent along, because the installed one may be missing, old or modified. A file as
    `stdin` is sent as it is, so it must begin with the agent. With a login, the files of `ssh` last
    for this one command.
    """
    if isinstance(node, Login):
        with client.prepared(node) as ssh_client:
            return run_agent(ssh_client, arguments, seconds, stdin)
    command, program = command_line.loaded(arguments, sudo=node.login.sudo)
    stdin = program + stdin if isinstance(stdin, bytes) else stdin
    status, stdout, stderr = client.run_command(node, command, stdin, seconds)
    if status != 0:
        reason = failure_reason(node.login, status, stderr, stdout)
        if status == AskAnother.status:
            raise DeclinedError(reason)
        has_run = status != client.UNREACHABLE and failures.kind_of(reason) is not Kind.SUDO
        raise (AgentError if has_run else InspectionError)(reason)
    return stdout


def login_failure(login: Login, seconds: float = SECONDS) -> str:
    """Why a login or its sudo fails; empty if they work. Raises InspectionError."""
    command = command_line.with_sudo("sh -s", sudo=login.sudo)
    status, stdout, stderr = client.run_once(login, command, b"id -u\n", seconds)
    if status == client.UNREACHABLE:
        return failure_reason(login, status, stderr)
    if status:
        return sudoers.refusal(route.effective(login), stderr) or ""
    uid = stdout.strip()
    return sudoers.not_root(route.effective(login)) if uid.isdecimal() and int(uid) else ""


def failure_reason(login: Login, status: int, stderr: str, stdout: str = "") -> str:
    """Why a command on a node failed, in one line: a `Failure`, unless the machine may be down."""
    if advice := client.other_user(stderr):
        return failure(advice)
    if status != client.UNREACHABLE:
        text = _last_words(status, stderr, stdout)
        refusal = sudoers.refusal(route.effective(login), stderr)
        return refusal or _no_python(login, status, text) or failure(text)
    if failed := failures.of_login(login, stderr):
        return failed
    ended = launcher_log.read(stderr)
    if ended.ends_at_last_hop if ended else login.bastion and "stdio forwarding failed" in stderr:
        hop = f"the bastion {login.bastion.host}" if login.bastion else "the last hop"
        return (
            f"{hop} answers, but cannot connect to {login.host} port {(ended or login).port},"
            " or forbids that (AllowTcpForwarding, PermitOpen)"
        )
    log = ended.before if ended and not ended.is_lost else stderr
    return failures.with_hint(_last_words(status, log, stdout))


def _last_words(status: int, stderr: str, stdout: str) -> str:
    text = stderr.strip().rpartition("\n")[2].strip()
    if not text:
        # A forced command or a login shell such as nologin explains itself on standard output.
        first = stdout.strip().partition("\n")[0].strip()[:200]
        text = f"ssh ended with status {status}" + (f" after the output `{first}`" if first else "")
    return text


def _no_python(login: Login, status: int, text: str) -> failures.Failure | None:
    """Return the failure if the shell has found no Python, or only one that is too old."""
    is_missing = "python3" in text and (status == _COMMAND_NOT_FOUND or "not found" in text)
    if not (is_missing or text.endswith(INSTALL_PYTHON)):
        return None
    return failure(
        "the node has no Python 3.9 or newer, which updates, backups and the fence need",
        by_hand(Action.OTHER, f"on {login.host}, {INSTALL_PYTHON}"),
    )
