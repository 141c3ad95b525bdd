"""The agent's output without what it prints for the Pulumi program."""

import re
from collections.abc import Iterable
from typing import Final

from etcd_component.model import resource_names
from etcd_component.shared.io.output import WARNING
from etcd_component.shared.machine.node_services import SERVICES

_RESULT: Final = re.compile(r"result v\d+: ")
_PROOF: Final = re.compile(r"(.*) \[etcd-\w+ [\w-]+ done\]")


def for_people(lines: Iterable[str]) -> list[str]:
    """The lines without results and without the proof, which repeats the last sentence."""
    kept: list[str] = []
    for line in lines:
        if proof := _PROOF.fullmatch(line):
            if proof[1] not in map(str.strip, kept):
                kept.append(proof[1])
        elif line.strip() and not _RESULT.match(line):
            kept.append(line)
    return kept


def subject(step: str) -> str:
    """Return the name by which a person knows what a step works on, such as `etcd-1`."""
    return resource_names.subject_of(step, SERVICES)


def of_step(step: str, line: str) -> str:
    """A line of a node, after the step's subject unless it begins with the member's name."""
    first = line.partition(" ")[0].removesuffix(":")
    is_member = first[-1:].isdigit() and step.startswith(f"{first}-")
    is_member |= bool(re.fullmatch(rf"{re.escape(subject(step))}-\d+", first))
    return line if is_member else f"{subject(step)}: {line}"


def warning(step: str, line: str) -> str:
    """The warning in a line of a step, with its origin; empty for any other line."""
    if line.startswith(WARNING) and not _PROOF.fullmatch(line):
        return of_step(step, line.removeprefix(WARNING).rstrip())
    return ""
