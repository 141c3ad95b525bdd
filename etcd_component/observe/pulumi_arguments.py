"""The command line of the `pulumi` that runs this program, which Pulumi does not pass on."""

import os
import subprocess
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from etcd_component.model.pulumi_command_line import PulumiCommandLine


@dataclass(frozen=True, slots=True)
class Invocation:
    """The `pulumi` that runs this program."""

    line: PulumiCommandLine = field(default_factory=lambda: PulumiCommandLine.parse((), os.environ))
    directory: Path = Path()
    """Where its relative paths begin."""

    def file(self, flag: str) -> Path | None:
        """The file that a flag names; None without that flag."""
        name = self.line.value(flag)
        return self.directory / name if name else None


def invocation(project: Path, inline_stack: str = "") -> Invocation:
    """Find it among the parent processes. Without /proc, it is taken to run in `project`.

    An inline program is the parent of its `pulumi` instead, and passes its stack's full name.
    """
    processes = dict(_children()) if inline_stack else {}
    arguments = _serving(inline_stack, processes.values()) if inline_stack else ()
    if not arguments:
        processes = dict(_parents())
        arguments = nearest_pulumi(processes.values())
    links = (Path(f"/proc/{pid}/cwd") for pid, line in processes.items() if line == arguments)
    directory = next(filter(os.path.isdir, links), project)
    return Invocation(PulumiCommandLine.parse(arguments, os.environ), directory)


def pulumi_arguments() -> Sequence[str]:
    """The arguments, `pulumi` itself first; empty if unknown."""
    return nearest_pulumi(line for _, line in _parents())


def config_file(project: Path) -> Path | None:
    """The file of `--config-file`; None without that option."""
    return invocation(project).file("config-file")


def to_replace(arguments: Sequence[str], environment: Mapping[str, str]) -> tuple[str, ...]:
    """The URNs, or patterns of URNs, to replace; the program of release 0.2 calls this."""
    return PulumiCommandLine.parse(arguments, environment).replaced


def _serving(stack: str, command_lines: Iterable[Sequence[str]]) -> Sequence[str]:
    """The command line that runs the inline program of a stack; empty unless it is the only one."""
    organization, _, name = stack.split("/")
    names, found = {stack, name, f"{organization}/{name}"}, []
    for arguments in command_lines:
        line = PulumiCommandLine.parse(arguments, {})
        if line.value("client") and line.value("stack") in names:
            found.append(arguments)
    return found[0] if len(found) == 1 else ()


def nearest_pulumi(command_lines: Iterable[Sequence[str]]) -> Sequence[str]:
    """The first command line of `pulumi`: by its name, or as the language host's parent."""
    child = ""
    for command_line in command_lines:
        name = Path(command_line[0]).stem if command_line else ""
        if name == "pulumi" or child.startswith("pulumi-language-"):
            return command_line
        child = name
    return ()


def _parents() -> Iterator[tuple[int, Sequence[str]]]:
    """ID and command line of the parent processes, the nearest first."""
    pid = os.getppid()
    while pid > 1 and (process := _process(pid)):
        parent, arguments = process
        yield pid, arguments
        pid = parent


def _children() -> Iterator[tuple[int, Sequence[str]]]:
    """ID and command line of the child processes."""
    own, candidates = os.getpid(), [path.name for path in Path("/proc").glob("[0-9]*")]
    if not candidates:
        command = ["pgrep", "-P", str(own)]
        with suppress(OSError, subprocess.CalledProcessError):
            candidates = subprocess.check_output(command, text=True).split()
    for pid in map(int, candidates):
        if (process := _process(pid)) and process[0] == own:
            yield pid, process[1]


def _process(pid: int) -> tuple[int, Sequence[str]] | None:
    """Its parent's ID and its own command line; None if it cannot be read."""
    try:
        arguments = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").split("\0")
        status = Path(f"/proc/{pid}/stat").read_text(errors="replace")
        return int(status.rpartition(")")[2].split()[1]), arguments
    except (OSError, ValueError, IndexError):
        return _process_by_ps(pid)


def _process_by_ps(pid: int) -> tuple[int, Sequence[str]] | None:
    """Without /proc, as on macOS. An argument with blanks, such as a message, is split."""
    command = ["ps", "-ww", "-o", "ppid=", "-o", "args=", "-p", str(pid)]
    try:
        printed = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        parent, *arguments = printed.split()
        return int(parent), arguments
    except (OSError, ValueError, subprocess.CalledProcessError):
        return None
