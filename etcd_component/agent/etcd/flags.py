"""Storing the flags of the cluster-wide restart lock (`decide.turn`) in the voters' metrics.

A flag says that a run holds the lock or asks for it. It consists of two counters, and is raised
while the counter `switches` is odd.

A key or a lease cannot serve as the lock: NOSPACE refuses both, and no login is available while a
member is returned to its former unit or root's password is reset. But etcd counts requests by the
API version that their client names, before it checks a login or an alarm (`newStreamInterceptor` in
`server/etcdserver/api/v3rpc/interceptor.go`, 3.5 to 3.7). So each holder makes up two version
names, one for each counter, and increments a counter by sending a request with that name. Joins
send their signals in the same way, under another prefix (`lifecycle.siblings`).
"""

from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING

from etcd_component.agent.decide.turn import Flag, FlagsReading
from etcd_component.agent.etcd.client import SHORT

if TYPE_CHECKING:
    from etcd_component.agent.etcd.client import EtcdClient

_PREFIX = "etcd-node-turn"
_SERIES = (
    r"\netcd_server_client_requests_total"
    r'{client_api_version="([\w-]+)/([\w.+-]+)/(\w+)",type="stream"} (\S+)'
)


def read(client: EtcdClient, url: str) -> FlagsReading:
    """Return the flags on the voter at a client URL. Raises ApiError."""
    asked = time.monotonic()
    counts = read_counters(client, url, _PREFIX)
    flags = {
        holder: Flag(*(counts.get((holder, counter), 0) for counter in Flag._fields))
        for holder, _ in counts
    }
    return FlagsReading(url, flags, asked, time.monotonic())


def raise_or_renew(client: EtcdClient, before: FlagsReading, holder: str) -> FlagsReading:
    """Raise or renew a holder's flag, and return the voter's flags afterwards.

    `before` must have been read just now. Raises ApiError.
    """
    counter = "renewals" if before.shows(holder) else "switches"
    increment(client, before.url, _PREFIX, holder, counter)
    return read(client, before.url)


def lower(client: EtcdClient, before: FlagsReading, holder: str) -> None:
    """Lower a flag, if it is raised. `before` was read just now. Raises ApiError."""
    if before.shows(holder):
        increment(client, before.url, _PREFIX, holder, "switches")


def read_counters(client: EtcdClient, url: str, prefix: str) -> dict[tuple[str, str], int]:
    """Return the counts under a prefix on a voter, by holder and counter. Raises ApiError."""
    series = re.findall(_SERIES, client.text(url, "/metrics", SHORT))
    return {
        (holder, counter): int(float(value))
        for found, holder, counter, value in series
        if found == prefix
    }


def increment(client: EtcdClient, url: str, prefix: str, holder: str, counter: str) -> None:
    """Increment one counter of a holder, by opening a keep-alive stream under its name.

    A stream without a message touches no lease, and does not count as a failed request.
    """
    name = {"Grpc-Metadata-Client-Api-Version": f"{prefix}/{holder}/{counter}"}
    client.connection(url).post("/v3/lease/keepalive", name, SHORT)
