"""The options and files of the last run of a Command, parsed from its command line and input."""

import shlex
from collections.abc import Mapping

from etcd_component.agent.system.files import sections
from etcd_component.state.last_update import Command


def options(command: Command | None) -> Mapping[str, tuple[str, ...]]:
    """The options of a Command, each with all its values; the value of a flag is empty."""
    values_by_flag: dict[str, tuple[str, ...]] = {}
    text = (command.text("update") or command.text("create")) if command else ""
    for line in text.split(" \\\n")[1:]:
        flag, *values = shlex.split(line)
        values_by_flag[flag] = (*values_by_flag.get(flag, ()), " ".join(values))
    return values_by_flag


def option(command: Command | None, flag: str) -> str:
    """The first value of an option; empty if it is not set."""
    return options(command).get(flag, ("",))[0]


def files(command: Command | None) -> Mapping[str, str]:
    """The files on standard input of a Command; none if they are secret."""
    return sections(command.text("stdin")) if command else {}
