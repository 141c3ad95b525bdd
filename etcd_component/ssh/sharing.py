"""One login for each machine, which the launcher's later runs share.

The launcher alone would log in twice for two commands that start at once, so ours take turns. The
file that they lock has the result of the last login, which spares the others a run of the launcher.
"""

import contextlib
import fcntl
import hashlib
import json
import os
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final, TextIO

from etcd_component.model.login import Login
from etcd_component.ssh import failures, launcher, paths, route
from etcd_component.ssh.errors import InspectionError, NoLoginError

LOGIN_SECONDS: Final = 9
"""Limit of a login, for callers that have none of their own."""
_PROXY_SECONDS: Final = 15
"""What the launcher adds to its limit for a proxy."""
_GRACE_SECONDS: Final = 3
"""What a direct login gets in addition. The forced command of a cloud image sleeps for 10 s."""
_BASTION_SECONDS: Final = 5
"""How long a login waits for another one to open their bastion's shared connection."""
_POLL_SECONDS: Final = 0.01
_LEFTOVER_SECONDS: Final = 3600
"""The age from which no run needs its lock or its working directory any more."""


@dataclass(frozen=True, slots=True)
class _Result:
    """The outcome of a login: a socket, or else a log."""

    socket: str = ""
    log: str = ""
    ended: float = 0
    dial_seconds: int = 0


def log_in(login: Login, dial_seconds: int, seconds: float = LOGIN_SECONDS) -> Path:
    """Log in unless a shared connection is open, and return its socket.

    Raises NoLoginError, or InspectionError soon after `seconds`. A proxy gets 15 s more.
    """
    began, asked = time.monotonic(), time.time()
    with _file_of(login) as file:
        if _is_open(path := _read(file).socket):
            return Path(path)
        proxy = route.first_proxy(login)
        deadline = began + seconds + (_PROXY_SECONDS if proxy else _GRACE_SECONDS)
        has_lock = _acquire(file, fcntl.LOCK_EX, deadline - time.monotonic())
        result = _read(file)
        # Otherwise each command that has waited for a silent machine would wait once more.
        has_just_failed = result.ended >= asked and result.dial_seconds >= dial_seconds
        if not (_is_open(result.socket) or (has_just_failed and not result.socket)):
            _remove_leftovers()
            with _after_first(proxy):
                argv = [*launcher.for_command(login, dial_seconds), ""]
                try:
                    status, printed, log = _run(argv, deadline - time.monotonic())
                except subprocess.TimeoutExpired:
                    late = f"ssh timed out after {deadline - began:.0f} s"
                    raise InspectionError(
                        failures.of_silent_proxy(login, late) if proxy else late
                    ) from None
            result = _Result("" if status else printed.strip(), log, time.time(), dial_seconds)
            if has_lock:
                file.truncate(0)
                json.dump(asdict(result), file)
    if not result.socket:
        raise NoLoginError(result.log)
    return Path(result.socket)


def silence(login: Login, dial_seconds: int, directory: Path) -> str:
    """Return the log of a new connection if that gets no answer; otherwise an empty text.

    A shared connection outlives its machine by a minute. The new one offers no key, so it needs no
    hardware key. It writes host keys to `directory`.
    """
    options = ["-oPreferredAuthentications=none"]
    argv = [*launcher.for_command(login, dial_seconds, "", options, directory), "exit 0"]
    try:
        status, _, log = _run(argv, dial_seconds + _PROXY_SECONDS + _GRACE_SECONDS)
    except subprocess.TimeoutExpired:
        return ""
    return log if status and failures.is_unanswered(login, log) else ""


def give_up(login: Login) -> None:
    """Keep later runs from using a shared connection. Those that use it already go on."""
    with _file_of(login) as file:
        if path := _read(file).socket:
            Path(path).unlink(missing_ok=True)


def kept_open(path: Path) -> socket.socket:
    """Return a socket that keeps a shared connection until it is closed. Raises OSError.

    `ssh` counts it as a client, and it takes none of the machine's sessions.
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
        with contextlib.suppress(OSError), kept_open(Path(path)):
            return True
    return False


def _run(argv: Sequence[str], seconds: float) -> tuple[int, str, str]:
    """Return the launcher's status and both streams. Raises TimeoutExpired."""
    # In a session of its own, so that the end of one command does not end the shared proxy.
    with subprocess.Popen(
        argv,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        errors="replace",
        cwd=paths.program_directory(),  # The stack's key file may be relative.
        start_new_session=True,
    ) as process:
        try:
            printed, log = process.communicate(timeout=max(seconds, 0))
        except BaseException:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.killpg(process.pid, signal.SIGKILL)
            raise
    return process.returncode, printed, log


@contextlib.contextmanager
def _after_first(proxy: str) -> Iterator[None]:
    """Let one login through a proxy go ahead, and the others follow it together."""
    if not proxy:
        yield
        return
    with _lock_file(proxy) as file:
        if not _acquire(file, fcntl.LOCK_EX, 0):
            _acquire(file, fcntl.LOCK_SH, _BASTION_SECONDS)
        yield


def _file_of(login: Login) -> TextIO:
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
        return _Result(**json.load(file))
    except (ValueError, TypeError):  # It is new, half written, or from another release.
        return _Result()


def _acquire(file: TextIO, kind: int, seconds: float) -> bool:
    """Return whether the lock was taken in time. Going on without it costs only a login."""
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(BlockingIOError):
            fcntl.flock(file, kind | fcntl.LOCK_NB)
            return True
        if time.monotonic() >= deadline:
            return False
        time.sleep(_POLL_SECONDS)


def _remove_leftovers() -> None:
    """Remove old locks, and the working directories of launchers that were killed."""
    own = launcher.own_directory()
    for path in (*own.glob("*.lock"), *own.glob("run-*")):
        with contextlib.suppress(OSError):  # Another run may have been quicker.
            if path.lstat().st_mtime < time.time() - _LEFTOVER_SECONDS:
                if path.is_dir():
                    shutil.rmtree(path)
                else:
                    path.unlink()
