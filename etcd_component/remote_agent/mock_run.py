"""Simulates the output of the agent, `etcd-node`, for unit tests with Pulumi's mocks.

The agent's own parser reads the command lines, so a flag that it does not know is an error here.
"""

import functools
import shlex
from collections.abc import Mapping
from pathlib import PurePosixPath
from typing import Any, Final

from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.runtime.frame import Program, Run
from etcd_component.agent.runtime.options import Options
from etcd_component.agent.runtime.parsing import parse
from etcd_component.agent.system.waits import Waits
from etcd_component.remote_agent.command_line import without_sudo
from etcd_component.shared.io.output import refuse

_PROGRAMS: Final = {program.name: program for program in (NODE, MONITOR)}


def output(inputs: Mapping[str, Any]) -> str:
    """Return the output of a Command that applied these inputs, and had nothing to do.

    Raises the agent's Refusal if it rejects one of the command lines, including that of the
    deletion.
    """
    results = {
        name: _result(line)
        for name in ("create", "update", "delete")
        if isinstance(line := inputs.get(name), str)
    }
    return f"{results.get('update', results.get('create', ''))}it ran [etcd-node test done]"


@functools.cache
def _result(line: str) -> str:
    run = read(line)
    if run is None or not run.has_result:
        return ""
    run.result.apply(vars(run.options))
    return run.result.encode()


def read(line: str) -> Run[Options] | None:
    """Parse a command line into the agent's run; None if it does not call the agent.

    Raises Refusal.
    """
    words = shlex.split(without_sudo(line).replace("\\\n", " "))
    match words:
        # The first case is the command line for `command_line.start_script`, and the second that
        # for `command_line.if_present_script`.
        case ["sh", "-s", "--", "claim" | "uninstall" as word, upload, check, *options]:
            is_monitor = PurePosixPath(upload).name.startswith(MONITOR.name)
            run = _run(MONITOR if is_monitor else NODE, word, options)
            if word == "claim":
                run.result.agent = check
            return run
        case ["sh", "-s", "--", word, *options]:
            return _run(NODE, word, options)
        case [path, word, *options] if program := _PROGRAMS.get(PurePosixPath(path).name):
            return _run(program, word, options)
    return None


def _run(program: Program, word: str, options: list[str]) -> Run[Options]:
    command = program.commands.get(word) or refuse(f"{program.name} has no subcommand `{word}`")
    parsed = parse(command.options, program.name, [word, *options])
    return Run(program, word, command, parsed, Waits())
