"""One login for each machine, which the launcher's later runs share.

The launcher alone would log in twice for two commands that start at once, so ours take turns.
"""

import contextlib
import fcntl
import hashlib
import os
import signal
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final, TextIO

from etcd_component.model.login import Login
from etcd_component.ssh import config, launcher, paths
from etcd_component.ssh.errors import InspectionError, LoginError, NoLoginError

_LOGIN_SECONDS: Final = 60
"""Limit of a login, which may go through a slow proxy twice, or wait for a hardware key."""
_BASTION_SECONDS: Final = 5
"""How long a login waits for another one to open their bastion's shared connection."""
_POLL_SECONDS: Final = 0.01


def log_in(login: Login, dial_seconds: int) -> Path:
    """Log in unless a shared connection is open, and return its socket.

    Raises NoLoginError, or InspectionError if it takes too long.
    """
    argv = [*launcher.for_command(login, dial_seconds), ""]
    with _after_first(_first_bastion(login)), _lock_file(*launcher.interpreter(login)) as machine:
        _acquire(machine, fcntl.LOCK_EX, _LOGIN_SECONDS)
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
                printed, log = process.communicate(timeout=_LOGIN_SECONDS)
            except subprocess.TimeoutExpired:
                with contextlib.suppress(ProcessLookupError, PermissionError):
                    os.killpg(process.pid, signal.SIGKILL)
                raise InspectionError(f"ssh timed out after {_LOGIN_SECONDS} s") from None
    if process.returncode:
        raise NoLoginError(log)
    return Path(printed.strip())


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


def _first_bastion(login: Login) -> str:
    if login.bastion:
        return login.bastion.host
    try:
        jumps = config.own_config(login).jumps
    except LoginError:
        return ""  # The launcher reports it.
    return jumps[0].host if jumps else ""


@contextlib.contextmanager
def _after_first(bastion: str) -> Iterator[None]:
    """Let one login through a bastion go ahead, and the others follow it together."""
    if not bastion:
        yield
        return
    with _lock_file(bastion) as file:
        if not _acquire(file, fcntl.LOCK_EX, 0):
            _acquire(file, fcntl.LOCK_SH, _BASTION_SECONDS)
        yield


def _lock_file(*names: str) -> TextIO:
    digest = hashlib.sha256(repr(names).encode()).hexdigest()[:16]
    return (launcher.own_directory() / f"{digest}.lock").open("a")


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
