"""Running other programs."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.system import locking, waits
from etcd_component.shared.io import local_faults
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine import paths

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

_GRACE = 5.0
"""Seconds between SIGTERM and SIGKILL if this run is stopped."""
_LAST_GRACE = 1.0
"""Seconds to wait after SIGKILL."""


@dataclass(frozen=True)
class Done:
    """The result of a program."""

    status: int
    """The exit status: negative for a signal, 127 if the program is missing."""
    out: str
    err: str

    @property
    def ok(self) -> bool:
        """Whether the program succeeded."""
        return self.status == 0

    def refuse_local_fault(self, program: str, directory: Path | None = None) -> None:
        """Raise Refusal if this machine has made the program fail, and not the program's input.

        `directory` is where the program writes.
        """
        if not self.ok and (
            fault := local_faults.find_in_output(program, self.status, self.err, directory)
        ):
            refuse(fault)


def run(
    *argv: str,
    stdin: bytes | None = None,
    seconds: float | None = None,
    env: Mapping[str, str] | None = None,
    cwd: str | None = None,
) -> Done:
    """Run a program in the C locale and wait for it. It inherits this run's locks.

    After `seconds` it is killed, and its status is -9. `env` is added to a minimal environment; the
    environment of this process is not passed on.
    """
    try:
        child = subprocess.Popen(
            argv,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            env={"PATH": paths.SEARCH_PATH, "LC_ALL": "C", "HOME": "/root", **(env or {})},
            cwd=cwd,
            # Pass no locks to restorecon: SELinux would deny it access to the lock files, and log
            # the denial.
            pass_fds=() if argv[0] == "restorecon" else locking.descriptors(),
            # Give the child its own process group, so that its children can be killed with it.
            start_new_session=True,
        )
    except FileNotFoundError:
        return Done(127, "", f"{argv[0]}: not found")
    except OSError as error:
        # The file cannot be executed on this machine. Return the status that a shell gives for
        # that.
        return Done(126, "", f"{argv[0]}: {error.strerror}")
    with child:
        try:
            out, err = child.communicate(stdin, seconds)
        except subprocess.TimeoutExpired as error:
            _signal(child, signal.SIGKILL)
            return Done(-9, _text(error.stdout), _text(error.stderr))
        except BaseException:
            _end(child)
            raise
    return Done(child.returncode, _text(out), _text(err))


def _end(child: subprocess.Popen[bytes]) -> None:
    """End the whole process group before this run cleans up.

    Ending only the child is not enough: dpkg, for example, survives apt-get.
    """
    for number, seconds in ((signal.SIGTERM, _GRACE), (signal.SIGKILL, _LAST_GRACE)):
        _signal(child, number)
        for _ in waits.attempts(seconds, 0.05):
            child.poll()
            if not _signal(child, 0):
                return


def _signal(child: subprocess.Popen[bytes], number: int) -> bool:
    """Send a signal to the process group. Returns whether it still exists."""
    try:
        os.killpg(child.pid, number)
    except (ProcessLookupError, PermissionError):  # macOS answers EPERM for a group of zombies.
        return False
    return True


def exists(program: str) -> bool:
    """Return whether a program is installed."""
    return shutil.which(program, path=paths.SEARCH_PATH) is not None


def clean_environment() -> None:
    """Clear the caller's environment, except for the variables of sudo and our own."""
    for name in list(os.environ):
        if name not in {"ETCD_NODE_PYYAML", "ETCD_NODE_WAITS", "SUDO_UID", "SUDO_USER"}:
            del os.environ[name]
    os.environ["PATH"] = paths.SEARCH_PATH
    os.environ["LC_ALL"] = "C"


def _text(output: bytes | None) -> str:
    return (output or b"").decode(errors="replace")
