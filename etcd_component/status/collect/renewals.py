"""Waiting after an update until each Patroni leader has renewed its leader key.

The key of a Patroni that was cut off from etcd remains for `ttl` seconds, so the key's presence
alone proves nothing.
"""

import time
from collections.abc import Callable
from dataclasses import replace

from etcd_component.shared.patroni.renewal import find_renewed_members
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server

_PAUSE, _MOST_SECONDS = 1.0, 100.0
_MOST_RETRY_SECONDS = 30
_ELECTION_SECONDS = 5.0
"""How long a failed reading is retried. A member may just have left and caused an election."""


def wait_for_leaders(
    read: Callable[[], ScopesReading], before: ScopesReading
) -> tuple[ScopesReading, set[str]]:
    """Poll the scopes until each leader has renewed its key, or the time is up.

    Return the last reading, and the prefixes of the scopes whose leader was not seen to renew. Call
    this after the last change. A leader that has disappeared is waited for too, because it may come
    back.
    """
    first = base = last = read_confirmed(read)
    used = {each.prefix for each in before.scopes if each.servers}
    waiting = {
        each.prefix: _patience(each, each.leading)
        for each in (*before.scopes, *first.scopes)
        if each.leading and each.prefix in used
    }
    while waiting and not (last.error or last.is_stale):
        if last.began - base.ended > max(waiting.values()):
            break
        if last.began - first.ended > _MOST_SECONDS:
            return replace(last, error=f"no renewal was seen within {_MOST_SECONDS:g} s"), set()
        time.sleep(_PAUSE)
        last = read_confirmed(read)
        for scope in last.scopes:
            if scope.prefix in waiting and scope.leader in find_renewed_members(
                base, last, scope.prefix
            ):
                del waiting[scope.prefix]
        if last.term != base.term:
            base = last
    return last, {*waiting}


def _patience(scope: Scope, leader: Server) -> int:
    """Return the seconds after which a leader that has not renewed its key counts as cut off.

    A request to a member that has just stopped may delay a cycle by up to `retry_timeout`, and
    Patroni keeps its primary meanwhile.
    """
    return scope.renewal_seconds(leader) + min(scope.retry_timeout, _MOST_RETRY_SECONDS)


def read_confirmed(read: Callable[[], ScopesReading]) -> ScopesReading:
    """Call `read` until a quorum confirms the reading, and return that reading.

    After `_ELECTION_SECONDS`, the last failed or stale reading is returned.
    """
    end = time.monotonic() + _ELECTION_SECONDS
    while ((reading := read()).error or reading.is_stale) and time.monotonic() < end:
        time.sleep(_PAUSE)
    return reading
