"""The rules for whether a Patroni's release and timeouts suit an etcd."""

from __future__ import annotations

import math
import re
from typing import NamedTuple

from etcd_component.etcd_api.versions import lists_members_without_login

_Release = tuple[int, ...]
_LOGS_IN = ((3, 3, 9), (4, 0, 8), (4, 1, 1))
_RETRIES = ((3, 3, 10), (4, 0, 9), (4, 1, 3))
"""The first release of each series that retries a failed lease renewal.

`advice.clients.FIXED_PATRONI` names these releases in messages.
"""
_READS_LONE_LOGIN = ((4, 0, 12), (4, 1, 6))
_MARGIN = 1.2


def logs_in_for_leases(patroni: str) -> bool | None:
    """Return whether a release logs in to list members and renew leases; None if unknown."""
    return _has_fix(patroni, _LOGS_IN)


def survives_a_stalled_leader(patroni: str) -> bool | None:
    """Return whether a release retries a lease renewal that failed at a deposed etcd leader.

    None if the release is unknown. Source: patroni pull 3595.
    """
    return _has_fix(patroni, _RETRIES)


def reads_any_login_variable(patroni: str) -> bool | None:
    """Return whether a release always obeys PATRONI_ETCD3_USERNAME and _PASSWORD; None if unknown.

    Earlier releases ignore these variables if they are empty, or if no other PATRONI_ETCD3_
    variable is set.
    """
    return _has_fix(patroni, _READS_LONE_LOGIN)


def _has_fix(patroni: str, firsts: tuple[_Release, ...]) -> bool | None:
    match = re.match(r"(\d{1,4})\.(\d{1,4})(?:\.(\d{1,4}))?", patroni)
    if not match:
        return None
    release = tuple(map(int, match.groups("0")))
    return release >= next((each for each in firsts if each[:2] == release[:2]), firsts[-1])


def is_too_old(patroni: str, etcd: str, *, requires_login: bool) -> bool:
    """Return whether a release of Patroni is known to fail with a release of etcd."""
    is_strict = requires_login and bool(etcd) and not lists_members_without_login(etcd)
    return is_strict and logs_in_for_leases(patroni) is False


class Times(NamedTuple):
    """The timeouts of a scope, in seconds. The defaults are Patroni's."""

    ttl: int = 30
    loop_wait: int = 10
    retry_timeout: int = 10

    @property
    def tolerated_outage(self) -> int:
        """The seconds without etcd that a primary survives: the `retry_timeout` in effect.

        Patroni shortens that timeout if it does not fit into `ttl`.
        """
        return min(self.retry_timeout, (self.ttl - 1) // 2)

    @property
    def command(self) -> str:
        """The command line that gives a scope these times."""
        return f"patronictl edit-config -s retry_timeout={self.retry_timeout} -s ttl={self.ttl}"


def election_seconds(election_timeout: int, round_trip: float = 0) -> int:
    """Return how long etcd may lack a leader. Both arguments are in milliseconds."""
    # Add up the worst case: a follower waits up to two election timeouts, and then the pre-vote,
    # the vote and the first commit take a round trip each.
    return math.ceil((2 * election_timeout + 3 * round_trip) / 1000)


def times_to_outlast(outage: int, times: Times) -> Times | None:
    """Return timeouts with which a primary survives `outage` seconds without etcd.

    Return None if `times` are long enough already.
    """
    if outage < times.tolerated_outage:
        return None
    retry = max(math.ceil(outage * _MARGIN), times.retry_timeout)
    # Raise `ttl` too if needed, because Patroni requires loop_wait + 2 * retry_timeout <= ttl.
    return Times(max(times.ttl, times.loop_wait + 2 * retry), times.loop_wait, retry)
