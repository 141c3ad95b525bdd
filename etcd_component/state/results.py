"""Decoding the result that a step has left in the output of its Command."""

import json
import re
from collections.abc import Mapping
from itertools import dropwhile
from typing import Any

from etcd_component.debug_log.errors import ignoring
from etcd_component.remote_agent.command_line import has_proof
from etcd_component.shared.protocol.result import ACCESS_REMOVED, VERSION, Result
from etcd_component.state import release_0_2

_LINE = re.compile(r"result v(\d+): (.*)")
_FIRST_LINE = re.compile(r"result v(\d+): \{")


def read(inputs: Mapping[str, Any], stdout: str) -> Result:
    """Return the result of a Command's last run, whichever release ran it.

    Raises ValueError like `decode`.
    """
    return decode(stdout) or release_0_2.result(inputs, stdout)


def decode(stdout: str) -> Result | None:
    """Return the result in a step's output, or None if the output has none.

    The result is a JSON document on one or more lines, followed by the proof: the agent's closing
    line. Other programs may have written before, between and after these lines. So collect result
    lines backwards from the proof, until they form a document.

    Raises ValueError if the result has an unknown version or is damaged. The error's text says
    which.
    """
    lines = [*dropwhile(lambda line: not has_proof(line), reversed(stdout.splitlines()))][1:]
    text = ""
    for part in filter(None, map(_LINE.fullmatch, lines)):
        text = part[2] + text
        if part[1] == str(VERSION):
            with ignoring(ValueError, TypeError, AttributeError):
                values = json.loads(text)
                return Result(**{name: _typed(name, value) for name, value in values.items()})
    for first in filter(None, map(_FIRST_LINE.match, lines)):
        if first[1] != str(VERSION):
            raise ValueError(f"results of version {first[1]}")
    # Report damage only if the line just before the proof is a result line. Otherwise another
    # program's output may have split the result, which must not make the state unreadable.
    if lines and _LINE.match(lines[0]):
        raise ValueError("a damaged result")
    return None


def has_removed_access(stdout: str) -> bool:
    """Return whether the step with this output may have taken away access that no edit named."""
    return ACCESS_REMOVED in stdout.splitlines()


def messages(stdout: str) -> list[str]:
    """Return the lines of an output except the result and the agent's closing line."""
    lines = filter(None, stdout.splitlines())
    return [line for line in lines if not (_LINE.fullmatch(line) or has_proof(line))]


def _typed(name: str, value: Any) -> Any:
    value = tuple(value) if isinstance(value, list) else value
    if type(value) is not type(getattr(Result, name)):
        raise TypeError(name)
    return value
