"""Finding the running members and the highest revision of the cluster that a restore replaces."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from etcd_component.agent.etcd.client import SHORT
from etcd_component.agent.restore import kept
from etcd_component.etcd_api.metrics import metric_in
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.restore import database_file

if TYPE_CHECKING:
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

_COUNTERS = ("etcd_debugging_mvcc_current_revision", "etcd_server_proposals_committed_total")


def find_running_members(instance: Instance, client: EtcdClient, peers: str) -> list[Member]:
    """Return the members that answer, this one first. `peers` is the option --peers."""

    def member_at(url: str) -> Member | None:
        members = client.members_or_none(url) or ()
        return next((each for each in members if url in each.peer_urls and each.started), None)

    urls = dict.fromkeys([*instance.peer_urls, *(peer.url for peer in parse_peers(peers))])
    return [member for member in for_each(member_at, urls) if member]


def highest_counter(instance: Instance, client: EtcdClient, peers: str) -> int:
    """Return the highest revision or Raft index of a running member or on this disk, or 0."""
    seen = [0]
    for member in find_running_members(instance, client, peers):
        metrics = client.metrics(member.client_url, SHORT)
        seen += (int(metric_in(metrics, name) or 0) for name in _COUNTERS)
    for directory in (instance.real / "member", *kept.directories(instance.real)):
        with contextlib.suppress(database_file.Damaged, OSError):
            database = database_file.read(kept.database(directory))
            seen += (database.revision, database.index)
    # Ignore implausibly large numbers, which may come from a damaged file.
    return max(number for number in seen if number < 1 << 53)
