"""The reading of Patroni's scopes after a change, with proof that their leaders are alive."""

import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from functools import partial

from etcd_component.shared.io import crashes
from etcd_component.shared.patroni.renewal import find_renewed_members
from etcd_component.shared.patroni.scope import Scope, ScopesReading, Server
from etcd_component.ssh import Login
from etcd_component.ssh.errors import WorkstationError
from etcd_component.status.collect import scopes
from etcd_component.status.collect.desired import DesiredCluster

_PAUSE, _MOST_SECONDS = 1.0, 100.0
_MOST_RETRY_SECONDS = 30
_ELECTION_SECONDS = 5.0
"""How long a failed reading is retried. A member may just have left and caused an election."""


def read_again(
    before: ScopesReading,
    cluster: DesiredCluster,
    logins: Mapping[str, Login],
    expected: Collection[str] = (),
    *,
    waits: bool,
    awaits_new: bool = True,
) -> tuple[ScopesReading, set[str] | None]:
    """Return the current scopes and, if `waits`, the prefixes of those whose leader has stopped.

    `expected` are further prefixes at which scopes may be, and `logins` are as for `ScopeReader`.
    `awaits_new` is as for `wait_for_leaders`. Any failure becomes the reading's `error`.
    """
    try:
        with scopes.ScopeReader(cluster, logins) as reader:
            read = partial(reader.read, [*(each.prefix for each in before.scopes), *expected])
            after, stopped = (
                wait_for_leaders(read, before, awaits_new=awaits_new)
                if waits
                else (_read_confirmed(read), None)
            )
            # Without a quorum, even the login fails.
            if after.error and scopes.lack_quorum(reader.query_voters()[0]):
                return ScopesReading(is_stale=True), stopped
            return after, stopped
    except WorkstationError as error:
        return ScopesReading(error=str(error)), set()
    except Exception as error:  # noqa: BLE001 - a crash here must not fail a finished update
        return ScopesReading(error=crashes.describe(error)), set()


def wait_for_leaders(
    read: Callable[[], ScopesReading], before: ScopesReading, *, awaits_new: bool = True
) -> tuple[ScopesReading, set[str]]:
    """Poll the scopes until each leader has renewed its key, or the time is up.

    Return the last reading, and the prefixes of the scopes whose leader was not seen to renew. Call
    this after the last change. A leader that has disappeared is waited for too, because it may come
    back. The presence of a key proves nothing: that of a cut-off Patroni remains for `ttl` seconds.
    Without `awaits_new`, only the scopes that had members `before` are waited for.
    """
    first = base = last = _read_confirmed(read)
    used = {each.prefix for each in before.scopes if each.servers}
    waiting = {
        each.prefix: _patience(each, each.leading)
        for each in (*before.scopes, *first.scopes)
        if each.leading and (awaits_new or each.prefix in used)
    }
    while waiting and last.is_current:
        if last.began - base.ended > max(waiting.values()):
            break
        if last.began - first.ended > _MOST_SECONDS:
            return replace(last, error=f"no renewal was seen within {_MOST_SECONDS:g} s"), set()
        time.sleep(_PAUSE)
        last = _read_confirmed(read)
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


def _read_confirmed(read: Callable[[], ScopesReading]) -> ScopesReading:
    """Call `read` until a quorum confirms the reading, and return that reading.

    After `_ELECTION_SECONDS`, the last failed or stale reading is returned.
    """
    end = time.monotonic() + _ELECTION_SECONDS
    while not (reading := read()).is_current and time.monotonic() < end:
        time.sleep(_PAUSE)
    return reading
