"""The agent's output without what it prints for the Pulumi program."""

import re
from collections.abc import Iterable
from typing import Final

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
