"""Marks the `pulumi` and `etcd-cluster` commands in the output of remote programs.

That output comes from the agent on a node, the program that runs on the machines of etcd's clients,
or an SSH wrapper script stored in the state. It is plain text and may be of an earlier release, so
this is the one place that finds commands by a pattern. Never apply these functions to a message of
Pulumi or of the user's program.
"""

from __future__ import annotations

import re
from typing import Any

from etcd_component.advice.remedy import mention
from etcd_component.advice.text import join

_COMMAND = re.compile(r"`((?:pulumi|etcd-cluster) [^`\n&|;<>'\"]+)`")
_OTHER_STACK = "the stack that created it"
"""Words that mark a line as advice for another stack than the reader's.

The commands in such a line are not marked, so that the reader's stack is not added to them.
"""


def mark_commands(output: str) -> str:
    """Return the same text, with each command in backticks marked as a command.

    A marked command is later adapted to the reader, for example by adding the stack's name.
    """
    return join("\n", map(_mark_line, output.split("\n"))) if _COMMAND.search(output) else output


def mark_commands_in_json(value: Any) -> Any:
    """Return decoded JSON with `mark_commands` applied to its strings, which may be errors."""
    if isinstance(value, list):
        return [*map(mark_commands_in_json, value)]
    if isinstance(value, dict):
        return {key: mark_commands_in_json(each) for key, each in value.items()}
    return mark_commands(value) if isinstance(value, str) else value


def _mark_line(line: str) -> str:
    if _OTHER_STACK in line:
        return line
    pieces = _COMMAND.split(line)
    pieces[1::2] = map(mention, pieces[1::2])
    return join("", pieces)
