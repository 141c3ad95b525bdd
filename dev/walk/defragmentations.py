"""When etcd defragmented, as its journal shows. With `etcd_log_level: warn` it shows nothing."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import datetime

_BEGUN, _FINISHED = "defragmenting", "finished defragmenting directory"
JOURNAL = f"""journalctl -q -u etcd -o cat | grep -E '"msg":"({_BEGUN}|{_FINISHED})"' || :"""
"""The script whose output `read` takes."""


@dataclass(frozen=True)
class Defragmentation:
    """One of one member. All machines of a lab have the same clock."""

    member: str
    begun: datetime
    ended: datetime
    """The same as `begun` if it never finished."""

    def __str__(self) -> str:
        """For a message."""
        return f"{self.member} from {self.begun:%T.%f} to {self.ended:%T.%f}"


def read(member: str, journal: str) -> list[Defragmentation]:
    """All that a member has begun."""
    found: list[Defragmentation] = []
    for entry in map(json.loads, journal.splitlines()):
        time = datetime.fromisoformat(entry["ts"])
        if entry["msg"] == _BEGUN:
            found.append(Defragmentation(member, time, time))
        elif found:
            found[-1] = replace(found[-1], ended=time)
    return found


def overlaps(defragmentations: Iterable[Defragmentation]) -> list[str]:
    """The pairs that ran at the same time."""
    ordered = sorted(defragmentations, key=lambda each: each.begun)
    pairs = itertools.combinations(ordered, 2)
    return [f"{first} and {second}" for first, second in pairs if second.begun <= first.ended]
