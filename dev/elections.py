"""The election timeout of the clusters that tests and pairs create.

Several labs share few processors, so with etcd's default of one second a stall is an election.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from etcd_component.shared.protocol.timing import ELECTION_TIMEOUT

LONG_TIMEOUT = 2000
"""Milliseconds. etcd gives up a request after 5 s and two election timeouts, and the agent waits
10 s. From 2500 on, tests would meet the agent's timeout where users meet etcd's answer."""

_timeouts = [ELECTION_TIMEOUT]


def timeout() -> int:
    """Return the election timeout for a cluster that is configured now, in milliseconds."""
    return _timeouts[-1]


def setting(name: str) -> dict[str, int]:
    """Return the timeout under this name, or nothing while it is the default."""
    return {} if timeout() == ELECTION_TIMEOUT else {name: timeout()}


@contextmanager
def long_timeout() -> Iterator[None]:
    """Give LONG_TIMEOUT to each cluster that is configured meanwhile and sets none itself."""
    _timeouts.append(LONG_TIMEOUT)
    try:
        yield
    finally:
        _timeouts.pop()
