"""Finding the command line of the `pulumi` process that runs this program.

Pulumi does not pass its options on to the program, so they are read from the process list.
"""

import os
from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.ssh.workstation.processes import (
    children,
    directory_of,
    environment_of,
    nearest_pulumi,
    parents,
)


@dataclass(frozen=True, slots=True)
class Invocation:
    """The `pulumi` that runs this program."""

    line: PulumiCommandLine = field(default_factory=lambda: PulumiCommandLine.parse((), os.environ))
    directory: Path = Path()
    """The directory against which its relative paths are resolved."""
    pid: int | None = None

    def file(self, flag: str) -> Path | None:
        """Return the file that a flag names; None without that flag."""
        name = self.line.value(flag)
        return self.directory / name if name else None

    def variables(self, names: Container[str]) -> dict[str, str] | None:
        """Return those of its environment variables that have these names; None if unknown."""
        found = environment_of(self.pid) if self.pid else None
        return None if found is None else {name: found[name] for name in found if name in names}


def invocation(project: Path, inline_stack: str = "") -> Invocation:
    """Return the command line and working directory of the `pulumi` that runs this program.

    That process is normally a parent. For an inline program of the Automation API it is a child,
    and the caller passes the stack's full name as `inline_stack`. If the directory cannot be read,
    it is assumed to be `project`.
    """
    processes = dict(children()) if inline_stack else {}
    arguments = _find_inline_runner(inline_stack, processes.values()) if inline_stack else ()
    if not arguments:
        processes = dict(parents())
        arguments = nearest_pulumi(processes.values())
    pid = next((pid for pid, line in processes.items() if line and line == arguments), None)
    directory = directory_of(pid) if pid else None
    return Invocation(PulumiCommandLine.parse(arguments, os.environ), directory or project, pid)


def pulumi_arguments() -> Sequence[str]:
    """Return the arguments of the running `pulumi`, its own name first; empty if unknown."""
    return nearest_pulumi(line for _, line in parents())


def config_file(project: Path) -> Path | None:
    """Return the file of `--config-file`; None without that option."""
    return invocation(project).file("config-file")


def _find_inline_runner(stack: str, command_lines: Iterable[Sequence[str]]) -> Sequence[str]:
    """Return the command line that runs a stack's inline program; empty unless just one does."""
    organization, _, name = stack.split("/")
    names, found = {stack, name, f"{organization}/{name}"}, []
    for arguments in command_lines:
        line = PulumiCommandLine.parse(arguments, {})
        if line.value("client") and line.value("stack") in names:
            found.append(arguments)
    return found[0] if len(found) == 1 else ()
