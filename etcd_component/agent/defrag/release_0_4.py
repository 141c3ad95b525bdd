"""Keeping clear of the timers of release 0.4 and older, which do not know the turn.

Each of those starts only early in its member's time slot, after seeing no defragmentation in the
metrics. A node cannot tell which agent the others have. So in a cluster with timers, the holder
of the turn also waits for its slot; by the next one, its work shows in the metrics.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from etcd_component.agent.decide import defrag as decide
from etcd_component.agent.member.activity import clock_of
from etcd_component.agent.system.waits import attempts

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from etcd_component.agent.etcd.client import Client
    from etcd_component.etcd_api.members import Member


def common_clock(client: Client, members: Sequence[Member], down: Collection[int]) -> int:
    """The clock of the voter with the lowest ID that is not `down`. Raises ApiError."""
    present = (each for each in members if each.id not in down)
    return clock_of(client, min(present, key=lambda each: (each.is_learner, each.id)))


def await_slot(client: Client, members: Sequence[Member], down: Collection[int], own: int) -> float:
    """Wait for the slot of the member with this ID. Raises ApiError.

    Returns until when it may start, by the monotonic clock; 0 if it has missed the slot.
    """
    ids = [member.id for member in members]
    for _ in attempts(len(ids) * decide.SLOT, 0.2):
        asked, clock = time.monotonic(), common_clock(client, members, down)
        if not decide.until_slot(clock, own, ids):
            return asked + decide.left_of_slot(clock)
    return 0
