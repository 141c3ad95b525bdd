"""One SSH connection for each machine, which later commands share.

The connection is opened by the launcher, our shell script around `ssh`. Two launchers that start at
once would both log in, so our commands take turns through a lock file. That file also stores the
result of the last login, so that waiting commands need not run the launcher to log in.
"""

import contextlib
import fcntl
import hashlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final, TextIO

from etcd_component.debug_log import children
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.login import Login
from etcd_component.ssh import launcher
from etcd_component.ssh.connections import denials
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.errors import InspectionError, NoLoginError
from etcd_component.ssh.settings import route
from etcd_component.ssh.workstation import paths, processes

LOGIN_SECONDS: Final = 9
"""The default timeout of a login."""
_PROXY_SECONDS: Final = 15
"""The time that the launcher adds to its login timeout for a proxy."""
_GRACE_SECONDS: Final = 3
"""The extra seconds for a login without a proxy.

A cloud image that refuses root names the right user and then sleeps for 10 s. `LOGIN_SECONDS` alone
would end that login with a timeout.
"""
_BASTION_SECONDS: Final = 5
"""How long a login waits for the first login through the same bastion or proxy."""
_POLL_SECONDS: Final = 0.01
_LEFTOVER_SECONDS: Final = 3600
"""The age in seconds after which an unused lock file or working directory is deleted."""


@dataclass(frozen=True, slots=True)
class _Result:
    """The outcome of a login: a socket, or else a log."""

    socket: str = ""
    log: str = ""
    ended: float = 0
    """The time at which the login ended, as `time.time()`."""
    dial_seconds: int = 0
    """The connection timeout that the login used."""
    hops: str = ""
    """The `ControlPath` pattern for the sockets of the connections to bastions and jump hosts."""


@launcher.using_own_directory()
def log_in(login: Login, dial_seconds: int, seconds: float = LOGIN_SECONDS) -> Path:
    """Log in unless a shared connection is open, and return its socket.

    Raises NoLoginError, or InspectionError soon after `seconds`. A proxy gets 15 s more.
    Raises WorkstationError if this machine is the cause.
    """
    began, asked = time.monotonic(), time.time()
    with _open_lock_file_of(login) as file:
        if _is_open(path := _read(file).socket):
            return Path(path)
        proxy = route.first_proxy(login)
        deadline = began + seconds + (_PROXY_SECONDS if proxy else _GRACE_SECONDS)
        has_lock = _acquire(file, fcntl.LOCK_EX, deadline - time.monotonic())
        result = _read(file)
        # Reuse a failure that happened while this command waited for the lock. Otherwise each
        # waiting command would wait for the same unresponsive machine again.
        has_just_failed = result.ended >= asked and result.dial_seconds >= dial_seconds
        if not (_is_open(result.socket) or (has_just_failed and not result.socket)):
            denials.raise_recent(login)
            _remove_leftovers()
            with _after_first(proxy):
                argv = [*launcher.for_command(login, dial_seconds), ""]
                try:
                    status, printed, log = _run(login, argv, deadline - time.monotonic())
                except subprocess.TimeoutExpired:
                    late = f"ssh timed out after {deadline - began:.0f} s"
                    raise InspectionError(
                        failures.silent_proxy_failure(login, late) if proxy else late
                    ) from None
            denials.remember(login, log)
            path, _, hops = ("" if status else printed.strip()).partition("\n")
            result = _Result(path, log, time.time(), dial_seconds, hops)
            if has_lock:
                file.truncate(0)
                json.dump(asdict(result), file)
    if not result.socket:
        launcher.require_own_directory(result.log)
        raise NoLoginError(result.log)
    return Path(result.socket)


@launcher.using_own_directory()
def identity(login: Login) -> int | None:
    """Return the inode of the shared connection's socket; None if there is none.

    The inode tells a connection from the one that replaces it.
    """
    with _open_lock_file_of(login) as file, ignoring(OSError):
        return os.stat(_read(file).socket).st_ino  # noqa: PTH116 - an empty Path would exist
    return None


@launcher.using_own_directory()
def drop(login: Login) -> None:
    """Make later runs log in again. Runs that already use the shared connection continue."""
    with _open_lock_file_of(login) as file:
        if path := _read(file).socket:
            Path(path).unlink(missing_ok=True)


@launcher.using_own_directory()
def drop_if_dead(login: Login, seconds: float) -> None:
    """Drop a shared connection, and the connections of its hops, if it does not answer.

    `ssh` needs a minute to notice a dead connection, as after a change of the network. Runs that
    already use the connection continue, because it may only be slow.
    """
    asked = identity(login)
    with _open_lock_file_of(login) as file:
        result = _read(file)
    if asked is None or _is_responsive(result.socket, seconds) or identity(login) != asked:
        return
    hops = launcher.own_directory().glob(Path(result.hops).name.replace("%C", "*"))
    for path in (*hops, Path(result.socket)):
        path.unlink(missing_ok=True)


def _is_responsive(path: str, seconds: float) -> bool:
    """Return whether sshd opens or refuses a session on the connection in time."""
    # The ProxyCommand keeps `ssh` from falling back to a connection of its own.
    argv = ["ssh", "-vTF", os.devnull, "-S", path, "-oProxyCommand=false", "node", "exit 0"]
    try:
        children.run(
            argv,
            label="ssh (test of a shared connection)",
            stdin=subprocess.DEVNULL,
            capture_output=True,
            check=False,
            timeout=seconds,
        )
    except subprocess.TimeoutExpired as expired:
        # If a session was opened, the connection works and only the shell's startup files are slow.
        return b"master session id" in (expired.stderr or b"")
    return True


def keep_open(path: Path) -> socket.socket:
    """Return a socket that keeps a shared connection open until the socket is closed.

    `ssh` counts the socket as a client, but it uses none of the machine's sessions. Raises OSError.
    """
    client = socket.socket(socket.AF_UNIX)
    try:
        client.connect(str(path))
    except OSError:
        client.close()
        raise
    return client


def _is_open(path: str) -> bool:
    if path:
        with ignoring(OSError), keep_open(Path(path)):
            return True
    return False


def _run(login: Login, argv: Sequence[str], seconds: float) -> tuple[int, str, str]:
    """Return the launcher's status and both streams. Raises TimeoutExpired."""
    # Start the launcher in a session of its own, so that the end of one command does not end the
    # shared proxy.
    with children.start(
        argv,
        label=children.ssh_label(login, "login"),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        errors="replace",
        # Run in the Pulumi program's directory, because the stack's key file may be relative to it.
        cwd=paths.program_directory(),
        start_new_session=True,
    ) as process:
        try:
            printed, log = process.communicate(timeout=max(seconds, 0))
        except BaseException:
            with ignoring(ProcessLookupError, PermissionError):
                os.killpg(process.pid, signal.SIGKILL)
            raise
    return process.returncode, printed, log


@contextlib.contextmanager
def _after_first(proxy: str) -> Iterator[None]:
    """Let the first login through a proxy run alone, and the others together after it.

    The later logins can then share the first one's connection to the bastion.
    """
    if not proxy:
        yield
        return
    with _lock_file(proxy) as file:
        if not _acquire(file, fcntl.LOCK_EX, 0):
            _acquire(file, fcntl.LOCK_SH, _BASTION_SECONDS)
        yield


def _open_lock_file_of(login: Login) -> TextIO:
    person = (os.environ.get(name, "") for name in ("HOME", "SSH_AUTH_SOCK"))
    return _lock_file(*launcher.interpreter(login), *person)


def _lock_file(*names: str) -> TextIO:
    digest = hashlib.sha256(repr(names).encode()).hexdigest()[:16]
    path = launcher.own_directory() / f"{digest}.lock"
    path.touch(0o600)
    return path.open("a+", encoding="utf-8")


def _read(file: TextIO) -> _Result:
    file.seek(0)
    try:
        return _Result(**json.loads(text)) if (text := file.read()) else _Result()
    # The file is half written, or from another release, so treat it as empty.
    except (ValueError, TypeError):
        log_ignored()
        return _Result()


def _acquire(file: TextIO, kind: int, seconds: float) -> bool:
    """Take the lock; return whether that succeeded in time.

    Continuing without the lock costs only an extra login.
    """
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(BlockingIOError):
            fcntl.flock(file, kind | fcntl.LOCK_NB)
            return True
        if time.monotonic() >= deadline:
            return False
        time.sleep(_POLL_SECONDS)


def _remove_leftovers() -> None:
    """Remove old locks, refusals and links, and the directories of launchers that were killed."""
    own = launcher.own_directory()
    patterns = "*.lock", "*.denied", "run-*", "sudo-*", "[0-9a-f]" * 64 + "*"
    for path in (path for pattern in patterns for path in own.glob(pattern)):
        with ignoring(OSError):  # Another run may have removed the file already, so ignore errors.
            if path.lstat().st_mtime < time.time() - _LEFTOVER_SECONDS and not _is_in_use(path):
                if path.is_dir():
                    shutil.rmtree(path)
                else:
                    path.unlink()


def _is_in_use(path: Path) -> bool:
    """Return whether a path is a link to an existing upload, or a sudo file of a live run."""
    if path.is_symlink():
        return path.exists()
    run = re.match(r"sudo-(\d+)-", path.name)
    return run is not None and not processes.has_ended(int(run[1]))
