"""The commands in what the agent, the guest and recorded launchers print.

Their output is plain text and may be of an earlier release, so this is the one place that finds
commands by a pattern. Never apply it to a message of Pulumi or of the user's program.
"""

from __future__ import annotations

import re

from etcd_component.advice.remedy import mention
from etcd_component.advice.text import join

_COMMAND = re.compile(r"`((?:pulumi|etcd-cluster) [^`\n&|;<>'\"]+)`")
_OTHER_STACK = "the stack that created it"
"""The commands in a line with these words are not for the reader's stack."""


def with_commands(output: str) -> str:
    """Return the same words, with each quoted command as a part that gets the reader's stack."""
    return join("\n", map(_read, output.split("\n"))) if _COMMAND.search(output) else output


def _read(line: str) -> str:
    if _OTHER_STACK in line:
        return line
    pieces = _COMMAND.split(line)
    pieces[1::2] = map(mention, pieces[1::2])
    return join("", pieces)
