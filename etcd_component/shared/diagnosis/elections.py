"""Unplanned elections in etcd's log. It performs no I/O.

etcd logs elections at the level `info`, so a member with a higher level or a log file shows none.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

RECENT_SECONDS = 600
"""How far back a node's report looks for elections."""

_LOST, _WON = "lost leader", "became leader"
_EVENT = re.compile(
    r'(?:"msg":"|\.go:\d+\s+)(?:raft\.node: |newRaft )?[0-9a-f]+ (?:\[term \d+\] )?'
    rf"({_LOST}|{_WON}|elected leader|changed leader|received MsgTimeoutNow|\[peers:)"
)
"""Raft's messages about the leader, about a transfer of the leadership, and about its start."""


def find_won(lines: Sequence[tuple[float, str]]) -> tuple[int, ...]:
    """Return the seconds since each election that a member won because it had lost its leader.

    `lines` are its log lines with their ages, the newest first. The first election after a start
    does not count, and neither does a transfer, as before the restart of a leader.
    """
    won, previous, is_transfer = [], "", False
    for age, line in reversed(lines):
        if not (match := _EVENT.search(line)):
            continue
        if match[1] == _WON and previous == _LOST and not is_transfer:
            won.append(int(age))
        # A member that takes over in a transfer also logs that it has lost its leader.
        is_transfer = match[1] == _LOST and previous.endswith("MsgTimeoutNow")
        previous = match[1]
    return tuple(won)
