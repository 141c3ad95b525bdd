"""Cleaning up after a failed attempt to join or bootstrap.

A first run may have had a wrong address, port or directory. The data and membership that it left on
this machine are discarded, unless a cluster may depend on that data.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.decide import joining
from etcd_component.agent.decide.peer_reports import FORMED, FORMING, UNREACHABLE
from etcd_component.agent.etcd import wal
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import config_file
from etcd_component.agent.runtime import markers
from etcd_component.agent.system import systemd
from etcd_component.shared.io.output import say
from etcd_component.shared.members.peer import Peer, parse_peers

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.instance import Instance

LABEL = "attempt"


def objection(
    instance: Instance, state: NodeState, *clients: EtcdClient, founders: str = ""
) -> str:
    """Return why a cluster may depend on this instance's data; empty if none does.

    `clients` use different certificates, since the peers may accept only one of them. `founders`
    lists the initial members of the bootstrap that is requested now. A peer whose cluster has
    exactly those members is ignored: that cluster cannot depend on an attempt with other initial
    members.
    """
    if state.has_joined or state.has_left or state.was_adopted:
        return f"{instance.name} has joined its cluster"
    # A member without a WAL has neither voted nor stored anything, unless the WAL was lost.
    if not instance.holds_member and not state.has_written_data:
        return ""
    began_with = parse_peers(state.initial_cluster)
    desired = set(parse_peers(founders))
    formed, away, runs = [], [], False
    for peer in began_with:
        kinds = [client.probe(peer.url).kind for client in clients]
        if FORMED in kinds and not (desired and _members(peer, clients) == desired):
            formed.append(peer)
        elif peer.name == instance.name:
            runs = FORMING in kinds
        elif set(kinds) == {UNREACHABLE}:
            away.append(peer)
    return joining.describe_possible_membership(formed, away, len(began_with), runs=runs)


def _members(peer: Peer, clients: Sequence[EtcdClient]) -> set[Peer]:
    """Return the members of the peer's cluster; empty if the peer does not answer."""
    for client in clients:
        members = client.members_or_none(peer.url)
        if members:
            return {Peer(member.name, url) for member in members for url in member.peer_urls}
    return set()


def discard_blank(instance: Instance) -> None:
    """Stop etcd, and discard the attempt if its WAL is still blank then. Raises Refusal."""
    systemd.stop(instance.paths.unit)
    if wal.is_blank(instance.data):
        discard(instance)


def discard(instance: Instance) -> None:
    """Remove what the failed attempt left, but keep a copy of its data. Raises Refusal."""
    paths = instance.paths
    systemd.stop(paths.unit)
    # Delete the recorded identity of the data before moving the data. If this run were interrupted
    # in the other order, the next run would refuse because the recorded data is missing.
    markers.forget_identity(paths)
    copy = data_directory.set_aside(instance.data, paths, LABEL)
    markers.forget_attempt(paths)
    config_file.compose_if_configured(paths)
    kept = f"; its data is kept in {copy}" if copy else ""
    say(f"{instance.name}: a failed join attempt was cleaned up{kept}")
