"""Decoding the result that a step has left in the output of its Command."""

import json
import re
from collections.abc import Mapping
from itertools import takewhile
from typing import Any

from etcd_component.remote_agent.command_line import proves
from etcd_component.shared.protocol.result import VERSION, Result
from etcd_component.state import release_0_2

_LINE = re.compile(r"result v(\d+): (.*)")


def read(inputs: Mapping[str, Any], stdout: str) -> Result:
    """The result of a Command's last run, whichever release ran it. Raises like `decode`."""
    return decode(stdout) or release_0_2.result(inputs, stdout)


def decode(stdout: str) -> Result | None:
    """The result in an output; None without one. Raises ValueError that names an unknown kind."""
    before_last = map(_LINE.fullmatch, reversed(stdout.rstrip().splitlines()[:-1]))
    lines = [line for line in takewhile(bool, before_last) if line][::-1]
    if not lines or not proves(stdout):
        return None
    if lines[0][1] != str(VERSION):
        raise ValueError(f"results of version {lines[0][1]}")
    try:
        values = json.loads("".join(line[2] for line in lines))
        return Result(**{name: _typed(name, value) for name, value in values.items()})
    except (ValueError, TypeError, AttributeError):
        raise ValueError("a damaged result") from None


def messages(stdout: str) -> list[str]:
    """The lines of an output that are for people: all but the result and the proof."""
    return [line for line in stdout.splitlines() if not (_LINE.fullmatch(line) or proves(line))]


def _typed(name: str, value: Any) -> Any:
    value = tuple(value) if isinstance(value, list) else value
    if type(value) is not type(getattr(Result, name)):
        raise TypeError(name)
    return value
