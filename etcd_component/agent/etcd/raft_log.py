"""Making an idle cluster write an entry to its Raft log.

etcd does not raise its applied index for a snapshot, only for the next entry. Until then, a member
that was more than 5000 entries behind refuses its own announcement ("too many requests"), and does
not become ready. Source: `applySnapshot` in `server/etcdserver/server.go`, 3.5 to 3.7.
"""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.members import voter_urls

if TYPE_CHECKING:
    from etcd_component.agent.etcd.client import Client
    from etcd_component.agent.runtime.instance import Instance

_SECONDS = 1.0


def advance(instance: Instance, client: Client, turn: int) -> None:
    """Send another voter a request that changes nothing; `turn` chooses the voter.

    `auth/status` goes through the log, also if it is then refused for the lack of a login.
    """
    members = client.members_or_none(instance.new_peer_url, _SECONDS) or ()
    if urls := voter_urls(members, instance.peer_urls):
        with contextlib.suppress(ApiError):
            client.connection(urls[turn % len(urls)]).call("auth/status", {}, "", _SECONDS)
