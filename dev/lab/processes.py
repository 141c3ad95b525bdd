"""Processes of the lab, identified by PID and start time, because PIDs are reused."""

from __future__ import annotations

import contextlib
import os
import signal
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from dev.lab.errors import LabError
from dev.lab.shell import run
from dev.waiting import TimedOut, eventually

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

_PROC = Path("/proc")
_CHILDREN_FILE = _PROC / "thread-self/children"
_LAUNCH_SECONDS = 20.0


@dataclass(frozen=True)
class Process:
    """A process: its PID, and its start time in clock ticks since boot."""

    pid: int
    start: int

    @property
    def alive(self) -> bool:
        """Whether this process still runs; zombies do not count."""
        stat = _stat(self.pid)
        return stat is not None and stat[1] == self.start and stat[0] not in "ZX"

    def kill(self, number: signal.Signals = signal.SIGKILL) -> None:
        """Send a signal to this process if it still runs."""
        if self.alive:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, number)


def find(pid: int) -> Process | None:
    """Return the process that has this PID now, if any."""
    stat = _stat(pid)
    return Process(pid, stat[1]) if stat else None


def read_pidfile(path: Path) -> Process | None:
    """Return the process that wrote `path`, a copy of its /proc/PID/stat, or None if it is gone."""
    try:
        state_start = _parse_stat(path.read_text())
        pid = int(path.read_text().split()[0])
    except (OSError, ValueError, IndexError):
        return None
    process = Process(pid, state_start[1])
    return process if process.alive else None


def launch(command: Sequence[str], *, pidfile: Path, log: Path) -> None:
    """Start a daemon that is detached from this terminal, with a pidfile.

    Returns when the pidfile is there; raises LabError if that does not happen.

    The process writes the pidfile before it executes `command`, so that no daemon can run without a
    pidfile, even if this process is killed.
    """
    script = (
        'pidfile=$1; shift; cat /proc/$$/stat >"$pidfile.new" && mv "$pidfile.new" "$pidfile" && '
        'exec "$@"'
    )
    wrapped = ["sh", "-c", script, "sh", str(pidfile), *command]
    pidfile.unlink(missing_ok=True)
    # The intermediate shell exits at once, so the daemon is no child (or zombie) of this process.
    start = 'setsid "$@" </dev/null >>"$0" 2>&1 &'
    # Not in the caller's directory, which may be removed or unmounted later.
    run(["sh", "-c", start, str(log), *wrapped], cwd=Path("/"))
    try:
        eventually("the process's ID", pidfile.exists, _LAUNCH_SECONDS, pause=0.005)
    except TimedOut:
        message = f"{command[0]} did not start: see {log}."
        raise LabError(message) from None


def group_of(leader: Process) -> list[Process]:
    """Return the leader of a process group, as `launch` starts one, and all others in it."""
    group = []
    for process in _all():
        with contextlib.suppress(ProcessLookupError):
            if os.getpgid(process.pid) == leader.pid:
                group.append(process)
    return group if leader.alive else []


def descendants(ancestor: Process) -> Iterator[Process]:
    """Yield the children of a process, then theirs, and so on, lazily.

    On a kernel without /proc/PID/task/TID/children, yield all processes.
    """
    if not _CHILDREN_FILE.exists():
        yield from _all()
        return
    generation = [ancestor]
    while generation:
        children = [child for process in generation for child in _children(process)]
        yield from children
        generation = children


def in_namespace(namespace_file: Path, among: Iterable[Process] | None = None) -> Iterator[Process]:
    """Yield the processes in the network namespace that is mounted at `namespace_file`.

    Only looks at the processes in `among`, if given.
    """
    try:
        target = namespace_file.stat()
    except OSError:
        return
    for process in _all() if among is None else among:
        try:
            namespace = (_PROC / str(process.pid) / "ns/net").stat()
        except OSError:
            continue
        if (namespace.st_dev, namespace.st_ino) == (target.st_dev, target.st_ino):
            yield process


def is_init(process: Process) -> bool:
    """Whether the process is number 1 of a process namespace below ours."""
    try:
        status = (_PROC / str(process.pid) / "status").read_text()
    except OSError:
        return False
    for line in status.splitlines():
        if line.startswith("NSpid:"):
            numbers = line.split()[1:]
            return len(numbers) > 1 and numbers[-1] == "1"
    return False


def wait_until_gone(processes: Iterable[Process], *, seconds: float) -> list[Process]:
    """Wait until none of the processes runs, at most `seconds`; return those that still do."""
    awaited = list(processes)
    with contextlib.suppress(TimedOut):
        eventually(
            "their end", lambda: not any(each.alive for each in awaited), seconds, pause=0.02
        )
    return [each for each in awaited if each.alive]


def kill_all(processes: Iterable[Process], *, what: str) -> None:
    """Kill the processes and wait until they are gone.

    Raises LabError when the kernel does not let them go within 20 s.
    """
    targets = list(processes)
    for process in targets:
        process.kill()
    left = wait_until_gone(targets, seconds=20)
    if left:
        numbers = ", ".join(str(process.pid) for process in left)
        message = (
            f"{what} cannot be killed (process {numbers}): check it with `ps`, then try again."
        )
        raise LabError(message)


def _all() -> Iterator[Process]:
    for entry in _PROC.iterdir():
        process = find(int(entry.name)) if entry.name.isdigit() else None
        if process:
            yield process


def _children(process: Process) -> Iterator[Process]:
    for file in (_PROC / str(process.pid) / "task").glob("*/children"):
        try:
            pids = file.read_text().split()
        except OSError:
            continue
        for pid in pids:
            child = find(int(pid))
            if child:
                yield child


def _stat(pid: int) -> tuple[str, int] | None:
    try:
        return _parse_stat((_PROC / str(pid) / "stat").read_text())
    except (OSError, ValueError, IndexError):
        return None


def _parse_stat(text: str) -> tuple[str, int]:
    # The second field is the program's name, which may hold spaces and brackets: count behind it.
    fields = text.rpartition(")")[2].split()
    return fields[0], int(fields[19])
