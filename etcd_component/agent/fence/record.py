"""The records with which a member detects and remembers that it has missed a restore.

They are the member lists that it has seen, and the restore that replaced its cluster.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.decide.node_state import Seen
from etcd_component.agent.etcd import wal
from etcd_component.agent.runtime import markers, node_state
from etcd_component.shared.members.peer import Peer

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.decide.node_state import NodeState, Replaced
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.machine.paths import Paths


def known_replacement(instance: Instance, state: NodeState) -> Replaced | None:
    """Return the recorded restore that forbids serving the current data, or None."""
    replaced = state.replaced
    return replaced if replaced and replaced.cluster_id == wal.cluster_id(instance.data) else None


def note_members(paths: Paths, cluster_id: int, members: Iterable[Member]) -> None:
    """Record the member list if it has changed. Raises Refusal.

    Members from before a restore are kept until their addresses are used again.
    """
    present = [
        Seen(cluster_id, member.id, member.label, member.peer_url, member.client_url)
        for member in members
    ]
    urls, before = {member.peer_url for member in present}, node_state.members_seen(paths)
    former = [old for old in before if old.cluster_id != cluster_id and old.peer_url not in urls]
    if (*present, *former) != before:
        markers.note_members_seen(paths, present + former)


def peers(instance: Instance) -> list[Peer]:
    """Return the other members of the data's cluster, for a command that is given no peers.

    `Instance.known_peers` alone lacks the members that have joined since this one was last updated.
    """
    named = (f"{member.name}={member.url}" for member in last_seen_members(instance))
    return instance.known_peers(",".join(named))


def last_seen_members(instance: Instance) -> list[Peer]:
    """Return the recorded member list of the data's cluster; empty if there is none."""
    own, seen = wal.cluster_id(instance.data), node_state.members_seen(instance.paths)
    return [Peer(member.name, member.peer_url) for member in seen if member.cluster_id == own]


def left_behind(instance: Instance, state: NodeState) -> list[Seen]:
    """Return the recorded members of the cluster from before a restore.

    The result is empty once this node's copy of the data from before the restore is deleted.
    """
    own = wal.cluster_id(instance.data)
    if not own or not any(instance.real.glob("member.before-restore-*")):
        return []
    return [member for member in state.members_seen if member.cluster_id != own]
