"""The reading of the scopes after an update, which waits until each leader has renewed its key.

A key outlives a Patroni that was cut off by `ttl`, so an unchanged key alone is no good news.
"""

import time
from collections.abc import Callable
from dataclasses import replace

from etcd_component.shared.patroni.renewal import renewed
from etcd_component.shared.patroni.scope import ScopesReading

_PAUSE, _MOST_SECONDS = 1.0, 70.0
_ELECTION_SECONDS = 5.0
"""A reading that fails is repeated for so long, because a member may just have left."""


def awaited(
    read: Callable[[], ScopesReading], before: ScopesReading
) -> tuple[ScopesReading, set[str]]:
    """Return the last reading, and the prefixes of the scopes whose leader was not seen to renew.

    Call it after the last change. It also waits for a leader that is gone, as it may come back.
    """
    first = base = last = confirmed(read)
    used = {each.prefix for each in before.scopes if each.servers}
    waiting = {
        each.prefix: each.renewal_seconds(each.leading)
        for each in (*before.scopes, *first.scopes)
        if each.leading and each.prefix in used
    }
    while waiting and not (last.error or last.is_stale):
        if last.began - base.ended > max(waiting.values()):
            break
        if last.began - first.ended > _MOST_SECONDS:
            return replace(last, error=f"no renewal was seen within {_MOST_SECONDS:g} s"), set()
        time.sleep(_PAUSE)
        last = confirmed(read)
        for scope in last.scopes:
            if scope.prefix in waiting and scope.leader in renewed(base, last, scope.prefix):
                del waiting[scope.prefix]
        if last.term != base.term:
            base = last
    return last, {*waiting}


def confirmed(read: Callable[[], ScopesReading]) -> ScopesReading:
    """Return the first reading that a quorum confirms, or the last one that has failed."""
    end = time.monotonic() + _ELECTION_SECONDS
    while ((reading := read()).error or reading.is_stale) and time.monotonic() < end:
        time.sleep(_PAUSE)
    return reading
