"""Commands on machines, through the system's `ssh`.

A login's transport is the SSH client that updates use for it. If that is the client built into
Pulumi's `command` provider, `ssh` reads only a generated configuration. If it is OpenSSH, the
command goes through the launcher, the shell script around `ssh` that updates use too. Keys are
written to a private temporary directory, never to an argument list or the environment.
"""

import contextlib
import os
import re
import selectors
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.debug_log import children
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.login import Login
from etcd_component.ssh import exchange, launcher
from etcd_component.ssh.connections import denials, sharing
from etcd_component.ssh.diagnosis.failures import NO_AGENT, Failure, Kind, failure
from etcd_component.ssh.errors import InspectionError, NoLoginError, StalledError
from etcd_component.ssh.launcher_log import GREETED
from etcd_component.ssh.sudo import sudo_password, sudoers
from etcd_component.ssh.trust.host_keys import HOST_KEY_TYPES
from etcd_component.ssh.workstation import local_failures, paths

UNREACHABLE = 255
"""Exit status of `ssh` if it cannot log in."""
_DIAL_SECONDS = 4
_START_SECONDS = 1
"""The seconds to wait for a command's first output before its shared connection is tested."""

_NODE, _BASTION = "node", "bastion"
_Stream = BinaryIO | socket.socket | int

_STARTED = "etcd-command-begins"
"""The mark that is printed before each command.

It proves the login, and separates the command's output from that of the shell's startup files.
"""
_SUDO = "sudo -n "
_SUDO_WITH_MARK = f"""{_SUDO}sh -c 'echo {_STARTED}; exec "$@"' sh """
"""A sudo prefix that prints `_STARTED` a second time, as root.

That second mark proves that sudo has worked, and separates PAM's messages from the command's
output.
"""
WENT_AWAY = (
    "the machine went away during the command, or only the connection did; `etcd-cluster status`"
    " shows which. Repeat the command once the login works"
)
"""The last line of the log if the connection has ended after the start of a command."""

_OTHER_USER = re.compile(r'^Please login as the user "([\w.-]+)" rather than.*', re.MULTILINE)
"""Matches the answer of a cloud image that wants a login as another user than root.

It comes from a forced command that cloud-init puts on root's key, and that then sleeps for 10 s.
"""

_NO_CAUSE = re.compile(r"(\s|\w+_exchange_identification: .*\n|stdio forwarding failed)*")
"""Matches a log of `ssh` that says only that the connection was closed, and not why."""
_CAUSE = re.compile(
    rf"^({GREETED}|.*: banner line 0: |Unable to negotiate |channel \d+: open failed: "
    r"|Connection (closed|reset) by ).*\n",
    re.MULTILINE,
)


def _promptless_environment() -> dict[str, str]:
    """Return an environment in which OpenSSH runs no askpass program.

    DISPLAY is removed, because releases before 8.4 run ssh-askpass even if it is empty.
    """
    kept = {name: value for name, value in os.environ.items() if name != "DISPLAY"}
    return kept | {"SSH_ASKPASS_REQUIRE": "never"}


@dataclass(frozen=True, slots=True)
class SshClient:
    """`ssh` to one node, configured by the files in a directory."""

    directory: Path
    login: Login
    dial_seconds: int = _DIAL_SECONDS

    @property
    def shares(self) -> bool:
        """Whether the client's commands use a shared connection."""
        return self.login.uses_openssh and not self.login.lacks_host_key

    def start(
        self,
        line: str,
        *options: str,
        before: str = "",
        seconds: float = sharing.LOGIN_SECONDS,
        may_share: bool = True,
        **streams: Any,
    ) -> subprocess.Popen[bytes]:
        """Start `ssh` with these options, to run `before` and then the command line.

        With OpenSSH's transport, first open the shared connection within `seconds`. That may raise
        NoLoginError or InspectionError.
        """
        label = children.ssh_label(self.login, children.name_of(line))
        if not self.login.uses_openssh:
            argv = ["ssh", "-F", str(self.directory / "config"), "-T", *options, _NODE]
            line = before + line
        elif self.login.lacks_host_key or not may_share:
            argv = launcher.for_command(
                self.login, self.dial_seconds, before, options, self.directory
            )
        else:
            sharing.log_in(self.login, self.dial_seconds, seconds)
            argv = launcher.for_command(self.login, self.dial_seconds, before, options)
        with local_failures.translate_errors():
            return children.start(
                [*argv, line],
                label=label,
                env=_promptless_environment() | sudo_password.environment(),
                # Run in the Pulumi program's directory, because the stack's key file may be
                # relative to it.
                cwd=paths.program_directory(),
                # With a bastion, `ssh` starts a second process. Put both into a new session, so
                # that `kill` can end them together.
                start_new_session=True,
                **streams,
            )

    def with_host_keys(self, login: Login, alias: str = _NODE) -> Login:
        """Return the login with the host keys that a connection has learned on first use."""
        if login.first_use and not login.host_key:
            # `ssh` continues even if it cannot store the learned host key. So check for a full or
            # read-only local disk before reading the key.
            local_failures.require_writable(self.directory.parent)
            known = (self.directory / f"{alias}.known").read_text(encoding="utf-8")
            line = next((each for each in known.splitlines() if each.startswith(alias)), "")
            login = replace(login, host_key=" ".join(line.split()[1:3]))
        bastion = self.with_host_keys(login.bastion, _BASTION) if login.bastion else None
        return replace(login, bastion=bastion)


def prepare(
    login: Login, directory: Path, *, dial_seconds: int = _DIAL_SECONDS, key_type: str = ""
) -> SshClient:
    """Write ssh's configuration, keys and known hosts to a new directory; return the client.

    The keys of an SSH agent are offered first. `dial_seconds` is the connection timeout. On first
    use, a host key of `key_type` is preferred. Raises InspectionError if `ssh` or the SSH agent is
    missing, or if the login is already known not to work (`obstacle`), and WorkstationError if the
    files cannot be written.
    """
    if login.obstacle:
        problem, fix = login.obstacle
        raise InspectionError(failure(problem, by_hand(Action.OTHER, fix)))
    if shutil.which("ssh") is None:
        raise InspectionError(failure("`ssh` is not installed on this machine"))
    hops = {_NODE: login, _BASTION: login.bastion}
    hosts = {alias: [hop, *hop.alternatives] for alias, hop in hops.items() if hop}
    needs_agent = any(host_login.agent for logins in hosts.values() for host_login in logins)
    if needs_agent and not os.environ.get("SSH_AUTH_SOCK"):
        raise InspectionError(NO_AGENT)
    with local_failures.translate_errors(local_failures.temporary_directory()):
        return _write_client(login, hosts, directory, dial_seconds, key_type)


def _write_client(
    login: Login, hosts: dict[str, list[Login]], directory: Path, dial_seconds: int, key_type: str
) -> SshClient:
    try:
        directory.mkdir(mode=0o700)
    # The run's cleanup has removed the parent directory with its keys, so write no new ones.
    except FileNotFoundError:
        raise InspectionError("this run has ended") from None
    if login.uses_openssh:
        return SshClient(directory, login, dial_seconds)
    text = f"ConnectTimeout {dial_seconds}\n"
    text += "".join(
        _host_section(alias, logins, directory, key_type) for alias, logins in hosts.items()
    )
    if login.bastion:
        text += f"Host {_NODE}\n  ProxyJump {_BASTION}\n"
    _write(directory / "config", text)
    return SshClient(directory, login)


@contextlib.contextmanager
def open_temporary(login: Login, parent: Path | None = None, **options: Any) -> Iterator[SshClient]:
    """Yield a client that is prepared in a private temporary directory; see `prepare`."""
    with local_failures.translate_errors(local_failures.temporary_directory()):
        directory = tempfile.TemporaryDirectory(prefix="etcd-login-", dir=parent)
    with directory as name:
        yield prepare(login, Path(name, "ssh"), **options)


def run_once(
    login: Login, line: str, stdin: exchange.Input, seconds: float
) -> tuple[int, str, str]:
    """Prepare a temporary client, and run one command with it; see `run_command`."""
    with open_temporary(login) as client:
        return run_command(client, line, stdin, seconds)


def key_file(directory: Path, number: int = 0, alias: str = _NODE) -> Path:
    """Return the file to which `prepare` writes a private key.

    `number` is 0 for the login's own key, and counts its alternatives from 1.
    """
    return directory / (f"{alias}-{number}.key" if number else f"{alias}.key")


def _host_section(alias: str, logins: Sequence[Login], directory: Path, key_type: str) -> str:
    """Write a host's keys and known hosts, and return its section of ssh's configuration."""
    login = logins[0]
    known_hosts = directory / f"{alias}.known"
    options = {
        "HostName": login.host,
        "Port": str(login.port),
        "User": f'"{login.user}"',
        "HostKeyAlias": alias,
        "UserKnownHostsFile": _quote_path(known_hosts),
        "GlobalKnownHostsFile": "/dev/null",
        "StrictHostKeyChecking": "yes" if login.host_key else "no",
        "PreferredAuthentications": "publickey",
        "NumberOfPasswordPrompts": "1",
        "ServerAliveInterval": "2",
        # Tolerate a minute of silence: a busy node can stall for seconds, and each command has a
        # time limit of its own.
        "ServerAliveCountMax": "30",
        "LogLevel": "ERROR",
    }
    if login.host_key:
        keys = login.host_key, *login.other_host_keys
        _write(known_hosts, "".join(f"{alias} {key}\n" for key in keys))
    elif login.first_use:
        options["HostKeyAlgorithms"] = ",".join(
            sorted(HOST_KEY_TYPES, key=lambda each: each != key_type)
        )
    if not any(login.agent for login in logins):
        options |= {"IdentitiesOnly": "yes", "IdentityAgent": "none"}
    lines = [f"{key} {value}" for key, value in options.items()]
    key_files = [_quote_path(file) for file in _write_keys(alias, logins, directory)]
    lines += [f"IdentityFile {file}" for file in key_files or ["none"]]
    return f"Host {alias}\n" + "".join(f"  {line}\n" for line in lines)


def _quote_path(path: Path) -> str:
    """Quote a path for ssh_config(5). The path may have blanks and `%`."""
    return '"' + str(path).replace("%", "%%") + '"'


def _write_keys(alias: str, logins: Sequence[Login], directory: Path) -> Iterator[Path]:
    for number, login in enumerate(logins):
        if login.private_key:
            file = key_file(directory, number, alias)
            _write(file, login.private_key)
            if login.private_key_passphrase:
                _decrypt(file, login.private_key_passphrase)
            yield file


def unlocks(passphrase: str, key: str) -> bool:
    """Return whether the passphrase decrypts the private key. Raises InspectionError."""
    with tempfile.TemporaryDirectory(prefix="etcd-login-") as directory:
        _write(file := Path(directory, "key"), key)
        return _decrypt(file, passphrase)


def _decrypt(key: Path, passphrase: str) -> bool:
    """Remove the passphrase from a copy of a key; return False if the passphrase is wrong.

    With a wrong passphrase the copy stays encrypted, and `ssh` skips it. The key is decrypted in
    advance because `ssh` takes a passphrase only from a terminal or an askpass program, and we
    could not run such a program from a temporary directory that is mounted with noexec.
    """
    if shutil.which("ssh-keygen") is None:
        raise InspectionError("`ssh-keygen` is not installed on this machine")
    done = children.run(
        ["ssh-keygen", "-p", "-N", "", "-f", str(key)],
        input=f"{passphrase}\n".encode(),
        env=_promptless_environment(),
        # Detach `ssh-keygen` from the terminal, so that it reads the passphrase from its standard
        # input.
        start_new_session=True,
        capture_output=True,
        check=False,
    )
    return done.returncode == 0


def _write(file: Path, text: str) -> None:
    file.touch(0o600)
    file.write_text(text, encoding="utf-8")


def start_command(
    client: SshClient,
    command: str,
    stdin: _Stream = subprocess.PIPE,
    stdout: _Stream = subprocess.PIPE,
    stderr: _Stream = subprocess.PIPE,
) -> subprocess.Popen[bytes]:
    """Start a command on a node. Raises what `SshClient.start` does."""
    if client.shares:
        sharing.drop_if_dead(client.login, client.dial_seconds)
    return client.start(command, stdin=stdin, stdout=stdout, stderr=stderr)


def run_command(
    client: SshClient,
    command: str,
    stdin: exchange.Input,
    seconds: float,
    *,
    verbose: bool = False,
) -> tuple[int, str, str]:
    """Run a command like `run_session`, and return its exit status, stdout and stderr."""
    done = run_session(client, command, stdin, seconds, verbose=verbose)
    return done.status, done.stdout, done.stderr


@dataclass(frozen=True, slots=True)
class SshSession:
    """The result of a command on a node."""

    status: int
    stdout: str
    stderr: str
    greeting: str = ""
    """What the shell's startup files have printed before `stdout`."""


def run_session(
    client: SshClient,
    command: str,
    stdin: exchange.Input,
    seconds: float,
    *,
    verbose: bool = False,
) -> SshSession:
    """Run a command on a node.

    If the machine asks for another user, the login counts as refused; see `other_user_advice`.
    Raises InspectionError if the command takes longer than `seconds`, and WorkstationError if this
    machine has failed.
    """
    has_sudo = command.startswith(_SUDO)
    line = _SUDO_WITH_MARK + command.removeprefix(_SUDO) if has_sudo else command
    start = partial(
        client.start,
        children.with_name(children.name_of(command), line),
        *(["-v"] if verbose else []),
        before=f"echo {_STARTED}; ",
        seconds=seconds,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    )
    deadline = time.monotonic() + seconds
    try:
        denials.raise_recent(client.login)
        process = start()
        if client.shares and _is_stuck(client, process):
            # Restarting is safe: the input is not sent yet, and no command changes anything without
            # its input.
            abort(process)
            process = start()
    except NoLoginError as failed:
        return SshSession(UNREACHABLE, "", failed.log)
    if sudo_password.is_usable(client.login) and has_sudo:
        seconds += sudo_password.SECONDS
    try:
        stdout, stderr = exchange.communicate(process, stdin, seconds, _STARTED)
    except (OSError, InspectionError):  # The input is unreadable or withheld, so end `ssh` first.
        abort(process)
        raise
    except subprocess.TimeoutExpired as expired:
        abort(process)
        stdout, stderr = expired.stdout or b"", expired.stderr or b""
        if not _OTHER_USER.search(stdout.decode(errors="replace")):
            if starts := stdout.count(_STARTED.encode()):
                reason = _timeout_failure(
                    client.login, expired.timeout, has_sudo=has_sudo, starts=starts
                )
                raise StalledError(reason) from None
            raise InspectionError(f"ssh timed out after {seconds:g} s") from None
    output, log = stdout.decode(errors="replace"), stderr.decode(errors="replace")
    _raise_if_local(client.login, SshSession(process.returncode, output, log), has_sudo=has_sudo)
    if refusal := _OTHER_USER.search(output):
        return SshSession(UNREACHABLE, "", f"{log}{refusal[0]}\n")
    greeting, has_started, own = output.partition(f"{_STARTED}\n")
    if not has_started:
        if process.returncode == UNREACHABLE:
            denials.remember(client.login, log)
            log += (
                _diagnose_closed_connection(client, deadline - time.monotonic())
                if _NO_CAUSE.fullmatch(log)
                else ""
            )
        elif client.shares:
            # An open connection keeps its forced command and its login shell even after they are
            # corrected, so log in again next time.
            sharing.drop(client.login)
        return SshSession(process.returncode, output, log)
    if process.returncode == UNREACHABLE:
        log += f"\n{WENT_AWAY}\n"
    return SshSession(process.returncode, own.split(f"{_STARTED}\n", 1)[-1], log, greeting)


def _raise_if_local(login: Login, ended: SshSession, *, has_sudo: bool) -> None:
    """Raise WorkstationError if the launcher has failed because it cannot write its files."""
    marks = 2 if has_sudo else 1
    has_answered = ended.stdout.count(_STARTED) >= marks and ended.status != UNREACHABLE
    if login.uses_openssh and ended.status and not has_answered:
        launcher.require_own_directory(ended.stderr)


def _timeout_failure(login: Login, seconds: float, *, has_sudo: bool, starts: int) -> Failure:
    """Return the failure of a command that timed out after printing `_STARTED` `starts` times.

    With sudo, a single mark means that the login worked but sudo never started the command.
    """
    if has_sudo and starts == 1:
        problem = Coded(
            "sudo-is-slow",
            "the login worked, but sudo did not start the command within {seconds} s",
            seconds=f"{seconds:g}",
        )
    else:
        problem = Coded(
            "command-is-slow",
            "the login worked, but the command timed out after {seconds} s, so the machine is too"
            " slow, or went away",
            seconds=f"{seconds:g}",
        )
    words = Text("check the load and the disks of {address}", address=login.host)
    if has_sudo:
        words = sudoers.advise_on_slowness(login)
    return failure(problem, by_hand(Action.LOOK, words), Kind.SLOW)


def _is_stuck(client: SshClient, process: subprocess.Popen[bytes]) -> bool:
    """Return whether a command still waits on a shared connection that was dropped as dead."""
    assert process.stdout
    used = sharing.identity(client.login)
    with selectors.DefaultSelector() as output:
        output.register(process.stdout, selectors.EVENT_READ)
        if output.select(_START_SECONDS):
            return False
        sharing.drop_if_dead(client.login, client.dial_seconds)
        return sharing.identity(client.login) != used and not output.select(0)


def _diagnose_closed_connection(client: SshClient, seconds: float) -> str:
    """Connect again without a key, and return the log lines that show who closes the connection.

    The command itself cannot run with `-v`, because that adds sshd's `Banner` to its standard
    error.
    """
    process = client.start(
        "exit 0",
        *("-v", "-oPreferredAuthentications=none"),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
    )
    try:
        log = process.communicate(timeout=seconds)[1].decode(errors="replace")
    except subprocess.TimeoutExpired:
        log_ignored()
        abort(process)
        return ""
    lines = [found[0] for found in _CAUSE.finditer(log)]
    greetings = [line for line in lines if line.startswith(GREETED)]
    # `ssh` logs one `GREETED` line for each sshd that answers. With a bastion the first is the
    # bastion's, so skip it.
    of_machine = greetings[bool(client.login.bastion) :]
    return "".join([*of_machine, *(line for line in lines if line not in greetings)])


def try_sftp(client: SshClient, seconds: float) -> tuple[bool, str]:
    """Return whether the node has an SFTP server, and what the login prints before it starts.

    Without input, an SFTP server sends nothing and exits. Only the built-in transport needs this,
    because OpenSSH's transport uploads without SFTP. Raises InspectionError after `seconds`.
    """
    process = client.start(
        "sftp",
        "-s",
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
    )
    try:
        printed, _ = process.communicate(timeout=seconds)
    except subprocess.TimeoutExpired:
        abort(process)
        raise InspectionError(f"SFTP timed out after {seconds:g} s") from None
    return process.returncode == 0, printed.decode(errors="replace")


def other_user_advice(log: str) -> str:
    """Return the problem and its fix if a cloud image asks for another user; else empty."""
    refusal = _OTHER_USER.search(log)
    if refusal is None:
        return ""
    return Text(
        "the machine answers `{answer}`; set {etcd:sshUser} to {user}, or {ansible_user} if its"
        " {host} has one",
        answer=refusal[0].strip()[:200].rstrip("."),
        user=refusal[1],
    )


def kill(process: subprocess.Popen[bytes]) -> None:
    """Kill an `ssh` process, with the one that it may have started for a bastion."""
    # Ignore the errors for a process that has already exited. On macOS that is EPERM until the
    # process is reaped.
    with ignoring(ProcessLookupError, PermissionError):
        os.killpg(process.pid, signal.SIGKILL)


def abort(process: subprocess.Popen[bytes]) -> None:
    """Kill an `ssh` process like `kill`, and wait for it."""
    kill(process)
    # Close the pipes without reading them to their end. A shared connection keeps them open until
    # its machine answers, so a read could hang.
    for pipe in filter(None, (process.stdin, process.stdout, process.stderr)):
        with ignoring(OSError):
            pipe.close()
    process.wait()
