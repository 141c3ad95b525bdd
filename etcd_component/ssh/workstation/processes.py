"""The parent and child processes of this one, and the `pulumi` process among them."""

import os
import subprocess
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.debug_log.children import run
from etcd_component.debug_log.errors import ignoring, log_ignored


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
    while pid > 1 and (process := _process(pid)):
        parent, arguments = process
        yield pid, arguments
        pid = parent


def children() -> Iterator[tuple[int, Sequence[str]]]:
    """Yield the ID and the command line of each child process."""
    own, candidates = os.getpid(), [path.name for path in Path("/proc").glob("[0-9]*")]
    if not candidates:
        command = ["pgrep", "-P", str(own)]
        with ignoring(OSError, subprocess.CalledProcessError):
            candidates = run(command, capture_output=True, text=True, check=True).stdout.split()
    for pid in map(int, candidates):
        if (process := _process(pid)) and process[0] == own:
            yield pid, process[1]


def _process(pid: int) -> tuple[int, Sequence[str]] | None:
    """Return a process's parent ID and command line; None if they cannot be read."""
    try:
        arguments = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").split("\0")
        status = Path(f"/proc/{pid}/stat").read_text(errors="replace")
        return int(status.rpartition(")")[2].split()[1]), arguments
    except (OSError, ValueError, IndexError):
        log_ignored()
        return _process_by_ps(pid)


def _process_by_ps(pid: int) -> tuple[int, Sequence[str]] | None:
    """Read a process with `ps`, for systems without /proc, such as macOS.

    An argument with blanks, such as a message, is split into several.
    """
    command = ["ps", "-ww", "-o", "ppid=", "-o", "args=", "-p", str(pid)]
    try:
        printed = run(command, capture_output=True, text=True, check=True).stdout
        parent, *arguments = printed.split()
        return int(parent), arguments
    except (OSError, ValueError, subprocess.CalledProcessError):
        log_ignored()
        return None
