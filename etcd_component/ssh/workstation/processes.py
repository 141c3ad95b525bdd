"""The parent and child processes of this one, and the `pulumi` process among them."""

import os
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import psutil

from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.debug_log.errors import ignoring

_UNREADABLE = (psutil.Error, OSError)
"""Raised for a process that has ended, or that the system hides from this user."""


def find_engine_pid() -> int | None:
    """Return the process ID of the `pulumi` that runs this program, if any.

    For an inline program of the Automation API, `pulumi` is a child instead of a parent.
    """
    above = dict(parents())
    if found := nearest_pulumi(above.values()):
        return next(pid for pid, line in above.items() if line is found)
    inline = (pid for pid, line in children() if PulumiCommandLine.parse(line, {}).value("client"))
    return min(inline, default=None)


def has_ended(pid: int) -> bool:
    """Return whether no process of this user has this ID."""
    with ignoring(ProcessLookupError, PermissionError):
        os.kill(pid, 0)
        return False
    return True


def nearest_pulumi(command_lines: Iterable[Sequence[str]]) -> Sequence[str]:
    """Return the first command line that is `pulumi` or the language host's parent."""
    child = ""
    for command_line in command_lines:
        name = Path(command_line[0]).stem if command_line else ""
        if name == "pulumi" or child.startswith("pulumi-language-"):
            return command_line
        child = name
    return ()


def parents() -> Iterator[tuple[int, Sequence[str]]]:
    """Yield the ID and the command line of each ancestor process, the nearest first."""
    pid = os.getppid()
    with ignoring(*_UNREADABLE):
        while pid > 1:
            process = psutil.Process(pid)
            yield pid, _command_line(process)
            pid = process.ppid()


def children() -> Iterator[tuple[int, Sequence[str]]]:
    """Yield the ID and the command line of each child process."""
    # `Process.children` fails if a single process of another user cannot be read.
    for process in psutil.process_iter(["ppid"]):
        if process.info["ppid"] == os.getpid():
            yield process.pid, _command_line(process)


def _command_line(process: psutil.Process) -> Sequence[str]:
    with ignoring(*_UNREADABLE):
        return process.cmdline()
    return ()


def directory_of(pid: int) -> Path | None:
    """Return a process's working directory; None if it cannot be read."""
    with ignoring(*_UNREADABLE):
        return Path(psutil.Process(pid).cwd())
    return None


def environment_of(pid: int) -> dict[str, str] | None:
    """Return a process's environment variables; None if they cannot be read."""
    with ignoring(*_UNREADABLE):
        return psutil.Process(pid).environ()
    return None
