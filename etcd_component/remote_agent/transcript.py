"""Parses the output of the agent, `etcd-node`. `shared/io/output.py` writes the format.

A step is one run of the agent during an update. Its last line, the proof, ends in `[... done]` and
shows that the agent has really run. Agents of all releases write this format, but releases up to
0.8 mark no progress and annotate no warning.
"""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from etcd_component.advice import node_output
from etcd_component.advice.message import MEMBER_DOWN, Message, Rank
from etcd_component.debug_log.errors import ignoring
from etcd_component.model import resource_names
from etcd_component.shared.io.output import ANNOTATION, PROGRESS, WARNING
from etcd_component.shared.machine.node_services import SERVICES

_RESULT: Final = re.compile(r"result v\d+: ")
_PROOF: Final = re.compile(r"(.*) \[etcd-\w+ [\w-]+ done\]")
_MEMBER: Final = re.compile(r"(?P<name>(?P<cluster>\S+)-\d+)(?P<colon>:?) ")
_REFUSAL: Final = ("etcd-node: ", "etcd-monitor: ")


def for_people(lines: Iterable[str]) -> list[str]:
    """Return the lines without the machine-readable results and the `[... done]` mark.

    The line with that mark is the proof that the agent has run. Its sentence is kept only if no
    earlier line has it.
    """
    kept: list[str] = []
    for line in lines:
        if proof := _PROOF.fullmatch(line):
            if proof[1] not in map(str.strip, kept):
                kept.append(proof[1])
        elif line.strip() and not _RESULT.match(line):
            kept.append(line)
    return kept


def sentences(lines: Iterable[str]) -> list[str]:
    """Return the lines for people, without warnings.

    If the agent's final error was printed twice, keep only the second copy.
    """
    kept = [line for line in for_people(lines) if not line.startswith(WARNING)]
    if starts := [number for number, line in enumerate(kept) if line.startswith(_REFUSAL)]:
        refusal = kept[starts[-1] :]
        first = slice(starts[0], starts[0] + len(refusal))
        if len(starts) > 1 and kept[first] == refusal:
            del kept[first]
    return kept


def split_at_proof(lines: Sequence[str]) -> tuple[Sequence[str], Sequence[str]]:
    """Return the lines up to the proof, and those that other programs have printed after it."""
    ends = (number for number, line in enumerate(lines, 1) if _PROOF.fullmatch(line))
    end = max(ends, default=len(lines))
    return lines[:end], lines[end:]


def paragraphs(lines: Iterable[str]) -> list[list[str]]:
    """Group each line with the indented lines that continue it."""
    groups: list[list[str]] = []
    for line in lines:
        if not (groups and line[:1].isspace()):
            groups.append([])
        groups[-1].append(line)
    return groups


def without_progress(lines: Iterable[str]) -> list[str]:
    """Return the lines that still matter when their step has succeeded."""
    return [line for each in paragraphs(lines) if not each[0].endswith(PROGRESS) for line in each]


def subject(step: str) -> str:
    """Return the name of what a step works on, such as `etcd-1`."""
    return resource_names.subject_of(step, SERVICES)


def prefix_subject(step: str, line: str) -> str:
    """Prefix a line with the step's subject, unless it already begins with a member's name."""
    if member := _MEMBER.match(line):
        # Keep the line if it names the step's own member or a member of the step's cluster. With a
        # colon, any member of the same cluster counts, because the step for a lost member runs on
        # another member.
        owner = member["cluster" if member["colon"] else "name"]
        if step.startswith(f"{owner}-") or member["cluster"] == subject(step):
            return line
    return f"{subject(step)}: {line}"


def warnings(step: str, lines: Iterable[str]) -> Iterator[Message]:
    """Yield the warnings in the lines of a step, each with its origin."""
    annotation = ""
    for line in lines:
        if line.startswith(ANNOTATION):
            annotation = _RESULT.sub("", line, count=1)
        elif line.startswith(WARNING) and not _PROOF.fullmatch(line):
            headline = prefix_subject(step, line.removeprefix(WARNING).rstrip())
            yield _apply_annotation(Message(node_output.mark_commands(headline)), annotation)
            annotation = ""


def _apply_annotation(plain: Message, annotation: str) -> Message:
    if not annotation:
        return plain
    # Another program of the login may have written into the annotation's line. If the annotation is
    # damaged, return the warning without it.
    with ignoring(ValueError, TypeError, KeyError):
        fields = json.loads(annotation)["warning"]
        down = tuple(map(str, fields["down"]))
        rank = Rank.URGENT if fields["urgent"] else Rank.WARNING
        return replace(plain, code=MEMBER_DOWN if down else "", subjects=down, rank=rank)
    return plain
