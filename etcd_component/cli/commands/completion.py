"""Completion in shells, by argcomplete. It reads only local files, and never runs `pulumi`."""

import argparse
from collections.abc import Callable, Iterable
from typing import Any

from argcomplete.completers import DirectoriesCompleter, FilesCompleter
from argcomplete.finders import CompletionFinder
from argcomplete.shell_integration import shellcode

from etcd_component.cli import arguments, command_table, project
from etcd_component.cli.terminal import verbatim
from etcd_component.debug_log.errors import ignoring
from etcd_component.manual import topics
from etcd_component.model.errors import ReportedError


def run(shell: str) -> None:
    """Print the script with which a shell asks this program for completions."""
    verbatim(shellcode([command_table.PROGRAM], use_defaults=False, shell=shell))


def answer() -> None:
    """Print the completions that the shell's script asks for, and end the process."""
    parser = arguments.main_parser()
    commands = parser.add_subparsers()
    for name, (_, _, purpose) in command_table.COMMANDS.items():
        commands.add_parser(
            name, help=purpose, parents=[arguments.command_parser(name)], add_help=False
        )
    completer: Any = _complete_value
    CompletionFinder()(parser, always_complete_options=False, default_completer=completer)


def _complete_value(action: argparse.Action, **context: Any) -> Iterable[str]:
    completers: dict[object, Callable[..., Any]] = {
        "STACK": lambda **_: project.stacks(),
        "TOPIC": lambda **_: topics.names(),
        "FILE": FilesCompleter(),
        "DIR": DirectoriesCompleter(),
    }
    with ignoring(ReportedError):  # The command itself reports an invalid project file.
        return completers[action.metavar](**context) if action.metavar in completers else ()
    return ()
