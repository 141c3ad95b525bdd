"""Timeouts of a run, in one object, so that tests can shorten them."""

from __future__ import annotations

import json
import os
import time
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator

VARIABLE = "ETCD_NODE_WAITS"
"""An environment variable that overrides timeouts with a JSON object, for tests.

It is not passed through sudo or SSH by default.
"""
_LONGEST_PAUSE = 0.5


class Waits(NamedTuple):
    """All timeouts and intervals, in seconds. "Until X" is the longest wait for X."""

    start: float = 90
    """Until a started member is ready."""
    new_ca: float = 15
    """Until the other members have replaced an expired CA too. Afterwards the update goes on."""
    founders: float = 3
    """Until a new cluster's other initial members have started. Afterwards etcd waits for them."""
    peers: float = 60
    """Until a joining member finds a peer in a formed cluster."""
    join: float = 480
    """Until a new member has received the cluster's data."""
    promote: float = 480
    """Until a learner has caught up."""
    add: float = 300
    """Until the cluster accepts a learner."""
    failed_join: float = 4
    """How long a learner whose join has failed tells that to the joins that wait for it."""
    remove: float = 120
    """Until the cluster removes a member."""
    abandoned: float = 60
    """Until the cluster removes a learner that never started."""
    announce: float = 30
    """Until the cluster accepts a changed peer URL."""
    distrust: float = 12
    """How long etcd may reject a membership change as unhealthy before the voters are checked."""
    login: float = 15
    """Until a member accepts root's login."""
    access: float = 60
    """Until a change of users, roles or authentication succeeds."""
    members: float = 15
    """Until a voter returns the member list."""
    gate: float = 60
    """Until the other members are healthy enough for a restart."""
    settle: float = 60
    """Until the other members are connected to a restarted member."""
    place_leader: float = 5
    """Until a voter in the leader's zone is healthy and has taken over."""
    leave: float = 15
    """Until the remaining members are healthy, and until the leadership is transferred."""
    followers: float = 3
    """In a destroy, until the leader's followers have stopped."""
    can_run: float = 60
    """Until a member whose data may be damaged has become ready with that data."""
    survey: float = 10
    """Until all members are healthy and report their versions."""
    cluster_version: float = 30
    """Until the cluster version has changed to the version that all members run."""
    downgrade: float = 60
    """Until all data is in the format of the older version."""
    raft_snapshot: float = 60
    """Until etcd has written a raft snapshot."""
    snapshot_stall: float = 60
    """The longest wait for the next piece of a database snapshot."""
    download: float = 540
    """The time limit for the whole download of an archive."""
    download_stall: float = 30
    """The longest wait for more data from a mirror."""
    limit: float = 0
    """The time limit of the whole run; 0 to use the limit of its command."""
    download_slow: float = 50
    """The interval over which the download rate is measured."""
    download_retry: float = 1
    """The pause before a download is retried; doubled after each attempt."""
    scrape: float = 60
    """Until a monitor has scraped all its targets."""
    free_port: float = 10
    """Until the port of a stopped socket unit is free."""
    busy: float = 300
    """Until another member has finished its defragmentation, or its snapshot."""
    quiet: float = 120
    """How long after an update's step or a member's start the timers expect further steps."""
    lock: float = 610
    """Until another run on this machine has finished."""

    @classmethod
    def from_environment(cls) -> Waits:
        """Return the defaults, overridden by `VARIABLE`. Raises ValueError if that is invalid."""
        changes = json.loads(os.environ.get(VARIABLE) or "{}")
        known = set(cls._fields)
        if not isinstance(changes, dict) or not set(changes) <= known:
            raise ValueError(f"{VARIABLE} is not an object of these: {', '.join(sorted(known))}")
        return cls(**{name: float(value) for name, value in changes.items()})


def attempts(seconds: float, pause: float = 0.3) -> Iterator[bool]:
    """Yield True for each attempt within `seconds`, then False for a last one."""
    begun = time.monotonic()
    while time.monotonic() < begun + seconds:
        yield True
        time.sleep(pause_after(time.monotonic() - begun, pause))
    yield False


def pause_after(waited: float, shortest: float) -> float:
    """Return the pause before the next check: a fifth of the time waited, within limits.

    The pause grows because each check takes CPU time, which etcd may need.
    """
    return max(min(waited / 5, _LONGEST_PAUSE), shortest)
