"""Finding the command line of the `pulumi` process that runs this program.

Pulumi does not pass its options on to the program, so they are read from the process list.
"""

import os
from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from etcd_component.command_lines.pulumi_command_line import PulumiCommandLine
from etcd_component.debug_log.errors import ignoring
from etcd_component.ssh.workstation.processes import children, nearest_pulumi, parents


@dataclass(frozen=True, slots=True)
class Invocation:
    """The `pulumi` that runs this program."""

    line: PulumiCommandLine = field(default_factory=lambda: PulumiCommandLine.parse((), os.environ))
    directory: Path = Path()
    """The directory against which its relative paths are resolved."""

    def file(self, flag: str) -> Path | None:
        """Return the file that a flag names; None without that flag."""
        name = self.line.value(flag)
        return self.directory / name if name else None

    def variables(self, names: Container[str]) -> dict[str, str] | None:
        """Return those of its environment variables that have these names; None without /proc."""
        if self.directory.is_relative_to("/proc"):
            with ignoring(OSError):
                entries = os.fsdecode(self.directory.with_name("environ").read_bytes()).split("\0")
                pairs = (each.partition("=") for each in entries)
                return {name: value for name, _, value in pairs if name in names}
        return None


def invocation(project: Path, inline_stack: str = "") -> Invocation:
    """Return the command line and working directory of the `pulumi` that runs this program.

    That process is normally a parent. For an inline program of the Automation API it is a child,
    and the caller passes the stack's full name as `inline_stack`. Without /proc, the directory is
    assumed to be `project`.
    """
    processes = dict(children()) if inline_stack else {}
    arguments = _find_inline_runner(inline_stack, processes.values()) if inline_stack else ()
    if not arguments:
        processes = dict(parents())
        arguments = nearest_pulumi(processes.values())
    links = (Path(f"/proc/{pid}/cwd") for pid, line in processes.items() if line == arguments)
    directory = next(filter(os.path.isdir, links), project)
    return Invocation(PulumiCommandLine.parse(arguments, os.environ), directory)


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
