"""Recognises projects that `etcd-cluster init` has written, and in which it can run again."""

import shlex
from pathlib import Path

from etcd_component.command_lines.stack_name import StackName
from etcd_component.debug_log.errors import log_ignored


def is_written(folder: Path) -> bool:
    """Return whether the folder holds a project that `etcd-cluster init` has written."""
    is_required = "etcd-component" in read(folder / "requirements.txt")
    return is_required and "virtualenv: venv" in read(folder / "Pulumi.yaml")


def is_typed(folder: Path) -> bool:
    """Return whether the project declares its cluster in Python rather than in an inventory."""
    program = read(folder / "__main__.py")
    return "run_stack" not in program and "ReviewedStack" not in program


def command(folder: Path, stack: str) -> str:
    """Return the `init` command that asks for a stack's host keys.

    Return an empty string if `init` would not ask for them in this folder.
    """
    file = folder / "stacks" / f"Pulumi.{StackName.parse(stack).name}.yaml"
    if not (stack and read(file) and is_written(folder)) or is_typed(folder):
        return ""
    return shlex.join(["etcd-cluster", "init", "--stack", stack])


def read(file: Path) -> str:
    """Return the text of a project's file; empty if it cannot be read."""
    try:
        return file.read_text("utf-8", "replace")
    except OSError:
        log_ignored()
        return ""
