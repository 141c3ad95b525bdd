"""The projects that `etcd-cluster init` has written, and in which it can run again."""

import shlex
from pathlib import Path

from etcd_component.debug_log.errors import log_ignored
from etcd_component.model.stack_name import StackName


def is_written(folder: Path) -> bool:
    """Tell whether the folder has such a project."""
    is_required = "etcd-component" in read(folder / "requirements.txt")
    return is_required and "virtualenv: venv" in read(folder / "Pulumi.yaml")


def is_typed(folder: Path) -> bool:
    """Tell whether its program declares its cluster in Python."""
    program = read(folder / "__main__.py")
    return "run_stack" not in program and "ReviewedStack" not in program


def command(folder: Path, stack: str) -> str:
    """Return the command that asks for the host keys of a stack; empty if it would not."""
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
