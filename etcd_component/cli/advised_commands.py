"""Command lines that messages tell the user to run.

Each repeats the stack's name and the flag `-K` with which the running command was started.
"""

import contextlib
import shlex
from collections.abc import Iterator

from etcd_component.advice import node_output
from etcd_component.cli.command_table import PROGRAM
from etcd_component.command_lines.typed_arguments import TypedArguments


class _Running:
    arguments = TypedArguments()


@contextlib.contextmanager
def with_arguments(stack: str, *, asks_sudo: bool) -> Iterator[None]:
    """Make advised commands repeat these arguments while the context is open.

    `stack` is empty for the selected stack.
    """
    _Running.arguments = TypedArguments(stack, asks_sudo)
    try:
        yield
    finally:
        _Running.arguments = TypedArguments()


def typed_arguments() -> TypedArguments:
    """Return the arguments of the running command that advice repeats."""
    return _Running.arguments


def line(name: str, *words: str) -> str:
    """Return an `etcd-cluster` command line, with `-K` if the command needs it."""
    return shlex.join([PROGRAM, name, *words, *typed_arguments().sudo_flag(name)])


def render_node_output(output: str) -> str:
    """Return the output of the agent or of the `ssh` wrapper script, for display.

    The commands that the output advises are rewritten as the user would type them.
    """
    return typed_arguments().render(node_output.mark_commands(output))
