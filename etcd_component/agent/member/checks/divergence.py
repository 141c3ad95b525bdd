"""Detecting a member whose data has diverged from that of its cluster's majority."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.agent.etcd import wal
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.fence import record
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError
from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.members.divergence import DataHistory, evidence

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.system.systemd import UnitState
    from etcd_component.shared.members.peer import Peer

_SECONDS = 1.5
"""The timeout of each request, short because `etcd-cluster status` waits only eight seconds."""
_RECOVERY = 15
"""Seconds to wait for crashed members to restart and elect a leader."""
_RECENT = 60
"""Seconds after an automatic restart in which a member still counts as failing."""
_HASHED_BYTES = 256 << 20
"""The largest database for which a ready member is compared, because a checksum reads all of it."""


def read_log_if_failing(instance: Instance, state: NodeState, unit: UnitState) -> wal.Log:
    """Return the Raft log if the member is down or has just crashed, or else an empty log."""
    age = time.time() - state.started_at
    has_crashed = unit.restarts > 0 and age < _RECENT
    return wal.read_outline(instance.data) if has_crashed or not unit.is_active else wal.Log()


def find_evidence_before_rejoin(instance: Instance) -> str:
    """Return the result of `find_evidence`, and stop a member that fails to become ready.

    Such a member is stopped because its Raft log may be ahead of the cluster's, which can crash any
    leader. Raises Refusal.
    """
    unit = systemd.show(instance.paths.unit)
    if not unit.is_starting or not record.peers(instance):
        return find_evidence(instance, unit)
    client, cluster_id = EtcdClient(instance.paths.pki, _SECONDS), wal.cluster_id(instance.data)
    # The update has just restarted the member. Wait for it, because only a running member reports
    # its revision.
    for _ in attempts(_RECOVERY):
        unit = systemd.show(instance.paths.unit)
        if not unit.is_starting or client.members_or_none(instance.peer_url) is not None:
            break
    found = find_evidence(instance, unit)
    if unit.is_active:
        return found
    systemd.stop(instance.paths.unit)
    for _ in attempts(_RECOVERY):
        peers = record.peers(instance)
        if all(_read_quorum_history(client, peer, cluster_id, None).committed for peer in peers):
            break
    return found or find_evidence(instance, unit)


def find_evidence(instance: Instance, unit: UnitState, log: wal.Log | None = None) -> str:
    """Return evidence that the member holds writes which the others lost, or ""."""
    if unit.is_active:
        return _compare_with_majority(instance)
    cluster_id = wal.cluster_id(instance.data)
    if not cluster_id:
        return ""
    client = EtcdClient(instance.paths.pki, _SECONDS)
    log = log or wal.read_outline(instance.data)
    own = replace(client.history(instance.peer_url), committed=log.committed)

    def compare(peer: Peer) -> str:
        return evidence(own, _read_quorum_history(client, peer, cluster_id, own.revision))

    return next(filter(None, for_each(compare, record.peers(instance))), "")


def _compare_with_majority(instance: Instance) -> str:
    """Return evidence that a ready member's data differs from that of a quorum, or "".

    Raft treats entries with the same term and index as equal, so a diverged member can be ready.
    """
    client = EtcdClient(instance.paths.pki, _SECONDS)
    try:
        if (instance.data / "member/snap/db").stat().st_size > _HASHED_BYTES:
            return ""
        own = client.membership(instance.peer_url, _SECONDS)
    except (ApiError, OSError):
        return ""
    voters = [member.peer_url for member in own.members if member.is_voter]
    others = [url for url in voters if url not in instance.peer_urls]

    def compare(urls: list[str]) -> list[str]:
        differences = for_each(lambda url: _difference(instance, url, own.cluster_id), urls)
        return [text for text in differences if text]

    # Each comparison makes two members read their whole database. So begin with the fewest peers of
    # which one must differ if a quorum does, and ask the rest only after a difference.
    needed = quorum(len(voters))
    first = max(len(others) - needed + 1, 0)
    if found := compare(others[:first]):
        found += compare(others[first:])
    if len(found) < needed:
        return ""
    return f"{found[0]}; a damaged database looks the same"


def _difference(instance: Instance, url: str, cluster_id: int) -> str:
    """Describe how a peer differs at the newest common revision; empty if equal or unknown."""
    client = EtcdClient(instance.paths.pki, _SECONDS)
    try:
        is_peer = client.membership(url, _SECONDS).cluster_id == cluster_id
    except ApiError:
        return ""
    theirs = client.history(url) if is_peer else DataHistory()
    own = client.history(instance.peer_url) if theirs.revision else DataHistory()
    if not (own.revision and theirs.revision):
        return ""
    common = min(own.revision, theirs.revision)
    if own.revision > common:
        own = client.history(instance.peer_url, common)
    elif theirs.revision > common:
        theirs = client.history(url, common)
    return evidence(replace(own, revision=common), replace(theirs, revision=common))


def _read_quorum_history(
    client: EtcdClient, peer: Peer, cluster_id: int, revision: int | None
) -> DataHistory:
    """Return the peer's history; empty unless the peer is part of a quorum of this cluster."""
    try:
        answer = client.membership(peer.url, _SECONDS)
    except ApiError:
        return DataHistory()
    url = next((member.client_url for member in answer.members if member.peer_url == peer.url), "")
    if answer.cluster_id != cluster_id or not url or not client.takes_part(url):
        return DataHistory()
    committed = client.metric(url, "etcd_server_proposals_committed_total")
    history = client.history(peer.url) if revision else DataHistory()
    if revision and history.revision and history.revision > revision:
        history = client.history(peer.url, revision)
    return replace(history, committed=int(committed or 0))
