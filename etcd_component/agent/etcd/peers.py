"""The state of the other members, from their peer ports."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.agent.decide import peer_reports
from etcd_component.etcd_api.errors import AnswerTimeout, ApiError, ConnectTimeout
from etcd_component.shared.io.output import doing
from etcd_component.shared.members import lifecycle

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.systemd import UnitState
    from etcd_component.shared.members.peer import Peer


def observe(client: EtcdClient, peers: Iterable[Peer]) -> peer_reports.PeerReports:
    """Query the peers one after the other; one that is down takes two or three seconds."""
    reports = []
    for peer in peers:
        doing(f"querying {peer.name} at {peer.url}")
        reports.append(peer_reports.PeerReport(peer, client.probe(peer.url)))
    return peer_reports.PeerReports(tuple(reports))


def is_unknown_to_peers(client: EtcdClient, instance: Instance, named: str = "") -> bool:
    """Return whether the cluster has removed the instance, according to its peers.

    At least one peer must answer, and none may list the instance. `named` are peers in addition to
    the known ones. A removed member stops or fails once it learns of its removal, so it cannot be
    asked itself.
    """
    confirmed = False
    for peer in instance.known_peers(named):
        if client.probe(peer.url).kind != peer_reports.FORMED:
            continue
        members = client.members_or_none(peer.url)
        if not members:
            continue
        if instance.find_own_entry(members) or any(
            member.name == instance.name for member in members
        ):
            return False
        confirmed = True
    return confirmed


def is_listed_by_peers(client: EtcdClient, instance: Instance, named: str = "") -> bool:
    """Return whether a peer in a formed cluster lists the instance as a started member.

    `named` are peers in addition to the known ones.
    """
    formed = (
        peer
        for peer in instance.known_peers(named)
        if client.probe(peer.url).kind == peer_reports.FORMED
    )
    entries = (instance.find_own_entry(client.members_or_none(peer.url) or ()) for peer in formed)
    return any(own is not None and own.started for own in entries)


def stage_in_cluster(
    instance: Instance, state: NodeState, client: EtcdClient, unit: UnitState
) -> str:
    """Return the stage of the instance's membership. If etcd is down, the peers are asked too."""
    stage = state.stage(holds_member=instance.holds_member)
    if stage != lifecycle.JOINED or client.fault():
        return stage
    # Also check that etcd listens. An active unit alone proves nothing: at each start, a removed
    # etcd tells systemd that it is ready, a moment before it exits.
    if unit.is_active and _is_listening(client, instance.client_url):
        return stage
    return lifecycle.REMOVED if is_unknown_to_peers(client, instance) else stage


def _is_listening(client: EtcdClient, url: str) -> bool:
    """Return whether etcd's process is alive: it answers, or the request times out.

    If etcd has exited, the connection is refused or reset at once.
    """
    try:
        client.versions(url)
    except ApiError as error:
        return isinstance(error, (AnswerTimeout, ConnectTimeout))
    return True
