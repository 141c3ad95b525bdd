"""`make destroy`: a `pulumi destroy` that also works while machines are unreachable.

    python -m scripts.destroy STACK          asks before it skips unreachable machines
    python -m scripts.destroy --lab STACK    for the lab: never asks

Pulumi connects to each machine to uninstall what is on it, and fails if one does not answer. For a
Command without `delete` it makes no connection, so `delete` is removed from the state for those of
unreachable machines, and restored afterwards. Run it in the project's directory.
"""

from __future__ import annotations

import itertools
import re
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from etcd_component.model.errors import ReportedError
from etcd_component.model.resource_types import COMMAND
from etcd_component.ssh import Login, client
from etcd_component.ssh.errors import InspectionError
from etcd_component.ssh.offer import GREETING
from etcd_component.state import backend
from etcd_component.state.values import login_of
from scripts.state import say

BANNER_SECONDS = 2
LOGIN_SECONDS = 9
_MAX_PARALLEL = 8
"""Logins. By default sshd refuses some when more than ten are not authenticated yet."""


@dataclass(frozen=True)
class Uninstall:
    """A Command of the state whose deletion uninstalls something from a machine."""

    urn: str
    script: str
    login: Login
    data: str
    """The data directory; empty if unknown."""

    @property
    def name(self) -> str:
        """Name of the instance, or of the monitor."""
        return self.urn.rpartition("::")[2].removesuffix("-node").removesuffix("-guard")

    @property
    def host(self) -> str:
        """SSH address of the machine."""
        return self.login.host

    @property
    def manual_command(self) -> str:
        """The command that does the same on the machine itself."""
        argv = shlex.split(self.script.replace("\\\n", " "))
        arguments = argv[argv.index("uninstall") + 1 :] if "uninstall" in argv else []
        # Before the options are the paths of the agent and of the claim.
        options = [*itertools.dropwhile(lambda word: not word.startswith("--"), arguments)]
        if ":Monitor$" in self.urn:
            return " ".join(["etcd-monitor uninstall", *_without(options, "--owner"), "--yes"])
        if "--name" not in options:
            cluster, _, _ = self.name.rpartition("-")
            options += [] if "--cluster" in options else ["--cluster", cluster]
            options += ["--name", self.name]
        options = _without(options, "--owner", "--rejoin", "--repair")
        return " ".join(["etcd-node uninstall", *options, "--yes"])


def _without(options: Sequence[str], *names: str) -> list[str]:
    """The options without those of these names and their values."""
    remaining, is_value = [], False
    for option in options:
        if is_value or option in names:
            is_value = option in names
            continue
        remaining.append(option)
    return remaining


def uninstalls(state: Mapping[str, Any]) -> list[Uninstall]:
    """All uninstalls of a destroy; `state` is a deployment with secrets in plain text."""
    resources = state.get("resources") or []
    data = {resource["urn"]: _data_of(resource) for resource in resources}
    commands = []
    for resource in resources:
        inputs = resource.get("inputs") or {}
        script = inputs.get("delete")
        # Pulumi runs nothing for what is deleted with its cluster, nor for a lost machine.
        if (
            resource.get("type") != COMMAND
            or not isinstance(script, str)
            or resource.get("deletedWith")
            or resource.get("retainOnDelete")
        ):
            continue
        commands.append(Uninstall(resource["urn"], script, login_of(inputs), data[resource["urn"]]))
    return commands


def _data_of(resource: Mapping[str, Any]) -> str:
    inputs = resource.get("inputs") or {}
    texts = [inputs.get("create"), inputs.get("update")]
    options = [re.search(r"--data (\S+)", text) for text in texts if isinstance(text, str)]
    return next((option[1] for option in options if option), "")


# ---- unreachable machines


def unreachable(commands: Iterable[Uninstall]) -> dict[Login, str]:
    """The logins that fail, each with the reason; all are tried in parallel.

    Several machines may have the same address, with different ports or bastions.
    """
    logins = dict.fromkeys(command.login for command in commands)
    with (
        tempfile.TemporaryDirectory(prefix="etcd-destroy-") as directory,
        ThreadPoolExecutor(_MAX_PARALLEL) as pool,
    ):
        # Each port once, because sshd may block a client that disconnects repeatedly.
        first_hops = dict.fromkeys(login.first_hop for login in logins)
        problems = dict(
            zip(first_hops, pool.map(lambda hop: port_problem(*hop), first_hops), strict=True)
        )
        futures = {
            login: pool.submit(
                login_problem, login, problems[login.first_hop], Path(directory) / str(number)
            )
            for number, login in enumerate(logins)
        }
        reasons = {login: future.result() for login, future in futures.items()}
    return {login: reason for login, reason in reasons.items() if reason}


def login_problem(login: Login, port_problem: str, directory: Path) -> str:
    """Why a login fails; empty if it works. `port_problem` is the one of its SSH port."""
    if port_problem:
        return f"bastion {login.bastion.host}: {port_problem}" if login.bastion else port_problem
    try:
        ssh_client = client.prepare(login, directory)
    except InspectionError:
        # Without `ssh` or an SSH agent here, Pulumi's own connection may still work.
        return ""
    process = ssh_client.start(
        "-T",
        "node",
        "true",
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
    )
    try:
        _, stderr = process.communicate(timeout=LOGIN_SECONDS)
    except subprocess.TimeoutExpired:
        client.end(process)
        return f"SSH login timed out after {LOGIN_SECONDS} s"
    lines = stderr.decode(errors="replace").splitlines()
    last = [line.strip() for line in lines if line.strip()][-1:]
    if process.returncode != _SSH_ERROR:
        return ""
    return last[0] if last else "SSH login failed"


_SSH_ERROR = 255
"""Exit status of `ssh` for its own errors; any other is that of the remote shell."""


def port_problem(host: str, port: int) -> str:
    """Why a port is not an SSH server that answers in time; empty if it is one."""
    try:
        with socket.create_connection((host, port), BANNER_SECONDS) as connection:
            connection.settimeout(BANNER_SECONDS)
            connection.sendall(GREETING)
            if connection.recv(4).startswith(b"SSH"):
                return ""
    except TimeoutError:
        return f"no answer on port {port} within {BANNER_SECONDS} s"
    except OSError as error:
        return (error.strerror or str(error)).lower()
    return f"port {port} is not an SSH server"


# ---- destroy


def run(stack: str, *, lab: bool, confirm: Callable[[str], bool]) -> int:
    """Destroy a stack; return the exit status. Raises ReportedError."""
    state = backend.export_state(stack)["deployment"]
    commands = uninstalls(state)
    reasons = unreachable(commands)
    failed = {
        command.name: reasons[command.login] for command in commands if command.login in reasons
    }
    # A node that keeps its guard refuses the uninstall, so both are skipped.
    urns = {command.urn for command in commands if command.name in failed}
    skipped = [
        command
        for command in commands
        if command.urn in urns and not command.urn.endswith("-guard")
    ]
    if skipped:
        say("Login failed on these machines, so nothing can be uninstalled there now:")
        for command in skipped:
            say(f"  {command.name} on {command.host}: {failed[command.name]}")
        if not lab and not confirm("Skip them and destroy everything else? [y/N] "):
            say("No changes were made.")
            return 1
    if skipped or any(is_skipped(resource) for resource in state.get("resources") or []):
        skip_uninstalls(stack, urns)
    try:
        status = destroy(stack, ["--yes", "--skip-preview"] if lab else [])
    finally:
        if skipped:
            skip_uninstalls(stack, set())
    if status == 0 and skipped:
        say("")
        say("Everything else was destroyed. When these machines are back, run there as root:")
        for command in skipped:
            data = f", data in {command.data}" if command.data else ""
            say(f"  {command.name} on {command.host}{data}")
            say(f"    {command.manual_command}")
    return status


def skip_uninstalls(stack: str, urns: set[str]) -> None:
    """Change the state so that the deletion of these Commands, and of no others, runs nothing.

    Pulumi runs the `delete` of the outputs. The inputs keep it, so that the next run can restore
    what an interrupted one has changed.
    """
    # Secrets stay encrypted.
    state = backend.export_state(stack, secrets=False)
    changed = False
    for resource in state["deployment"].get("resources") or []:
        if is_skipped(resource) and resource["urn"] not in urns:
            resource["outputs"]["delete"] = resource["inputs"]["delete"]
            changed = True
        elif resource["type"] == COMMAND and resource["urn"] in urns:
            changed = (resource.get("outputs") or {}).pop("delete", None) is not None or changed
    if changed:
        backend.import_state(stack, state)


def is_skipped(resource: Mapping[str, Any]) -> bool:
    """Whether a Command has a `delete` in its inputs that its deletion would not run."""
    inputs, outputs = resource.get("inputs") or {}, resource.get("outputs")
    return bool(
        resource["type"] == COMMAND and outputs and "delete" in inputs and "delete" not in outputs
    )


def destroy(stack: str, options: Sequence[str]) -> int:
    """Run `pulumi destroy`; return its exit status. Pulumi handles interrupts itself."""
    with subprocess.Popen(["pulumi", "destroy", "--stack", stack, *options]) as process:
        while True:
            try:
                return process.wait()
            except KeyboardInterrupt:
                continue


def confirm(question: str) -> bool:
    """Ask a yes/no question; without a terminal the answer is no."""
    if not sys.stdin.isatty():
        say("To confirm this, run it in a terminal.")
        return False
    try:
        return input(question).strip().lower() in {"y", "yes"}
    except (EOFError, KeyboardInterrupt):
        say("")
        return False


def main() -> int:
    """Run the command line; return the exit status."""
    *flags, stack = sys.argv[1:]
    # An exception instead of an immediate end, so that the state is restored and keys are removed.
    for signal_number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signal_number, lambda *_: sys.exit(1))
    try:
        return run(stack, lab="--lab" in flags, confirm=confirm)
    except KeyboardInterrupt:
        return 130
    except ReportedError as error:
        say(str(error))
        return 1


if __name__ == "__main__":
    sys.exit(main())
