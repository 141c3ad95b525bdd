"""Copying a surviving member's data as the source of a restore, after the quorum is lost."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.etcd import election, wal
from etcd_component.agent.etcd.client import SHORT, EtcdClient
from etcd_component.agent.fence import check, record
from etcd_component.agent.member.process import readiness, shutdown
from etcd_component.agent.restore.source import Snapshot, require_space
from etcd_component.agent.runtime import node_state
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.shared.io.output import doing, refuse, warn
from etcd_component.shared.members.peer import Peer

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_component.agent.runtime.instance import Instance

_SECONDS = 120
"""The timeout for asking a member's revision. The member hashes all its data to answer."""
_START_SECONDS = 30
"""The time that etcd gets to load its data and start listening."""


def copy(instance: Instance, work: Path, *, missed_restore: bool = False) -> Snapshot:
    """Stop this member and copy its database. Raises Refusal.

    Refuse if the cluster has a leader, or another survivor has newer data. A leader is allowed if
    an earlier restore has replaced this member's cluster, since only another restore can bring that
    cluster's data back.
    """
    client = EtcdClient(instance.paths.pki, SHORT)
    name, database = instance.name, instance.data / "member" / "snap" / "db"
    if not database.is_file():
        refuse(f"{name} has no data ({database} is missing); no changes were made")
    _start(instance, client)
    # Read the state only now: at its start, the member may learn that it has missed a restore.
    state = node_state.read(instance.paths)
    if not (missed_restore or record.known_replacement(instance, state)):
        _refuse_with_leader(instance, client)
        _refuse_if_peer_is_newer(instance, client, record.peers(instance))
    elif not any(map(client.has_leader, _own_voter_url(instance, client))):
        own, answers = wal.cluster_id(instance.data), check.Poll(client).ask(record.peers(instance))
        _refuse_if_peer_is_newer(
            instance, client, [peer for peer in answers if answers[peer].cluster_id == own]
        )
    require_space(work, database.stat().st_size)
    doing("stopping etcd")
    shutdown.begin("stop", instance.paths.unit, instance.data)
    systemd.stop(instance.paths.unit)
    snapshot = work / "snapshot.db"
    snapshot.touch(0o600)
    shutil.copyfile(database, snapshot)
    return Snapshot(snapshot, f"the data of {name}")


def _start(instance: Instance, client: EtcdClient) -> None:
    """Start this member if it does not answer, and wait until it answers.

    An earlier attempt at the restore may have stopped the member. The wait also ends if the member
    learns that it has missed a restore, because it then stays down.
    """
    if client.members_or_none(instance.peer_url) is not None:
        return
    doing("starting etcd to compare its data with those of other members")
    readiness.start(instance)
    for _ in attempts(_START_SECONDS):
        answers = client.members_or_none(instance.peer_url) is not None
        if answers or record.known_replacement(instance, node_state.read(instance.paths)):
            return


def _own_voter_url(instance: Instance, client: EtcdClient) -> set[str]:
    """Return this member's client URL, or nothing if the member is a learner."""
    own = instance.find_own_entry(client.members_or_none(instance.peer_url) or ())
    return set() if own and own.is_learner else {instance.client_url}


def _refuse_with_leader(instance: Instance, client: EtcdClient) -> None:
    """Raise Refusal if the cluster has a leader.

    The other members are asked too, because they may have come back and elected a leader since an
    earlier run stopped this member.
    """
    peer_urls = (instance.peer_url, *(peer.url for peer in record.peers(instance)))
    lists = [members for url in peer_urls if (members := client.members_or_none(url))]
    urls = _own_voter_url(instance, client).union(*map(election.voter_client_urls, lists))
    if election.finds_leader(client, sorted(urls), next(iter(lists), ())):
        refuse(
            Text(
                "the cluster has a leader, so it has its quorum and needs no restore from {name}."
                " No changes were made; delete {etcd_restore}",
                name=instance.name,
            )
        )


def _refuse_if_peer_is_newer(instance: Instance, client: EtcdClient, peers: list[Peer]) -> None:
    """Raise Refusal if a peer has newer data, and warn of members that do not answer.

    The peer ports are queried, because members without a quorum answer only there.
    """
    name, own = instance.name, client.history(instance.peer_url, seconds=_SECONDS).revision
    silent = []
    for peer in peers:
        revision = client.history(peer.url, seconds=_SECONDS).revision
        if revision is None:
            silent.append(peer)
            continue
        if own is None:
            refuse(
                f"etcd on {name} does not start, so its data cannot be compared with the data of"
                f" {peer.name}; no changes were made. `journalctl -u {instance.paths.unit}` on"
                f" {name} says why; or restore from: {peer.name}"
            )
        if revision > own:
            refuse(
                f"{peer.name} has newer data than {name} (revision {revision}, not {own}); no"
                f" changes were made. Restore from: {peer.name}"
            )
    if names := [peer.name for peer in _without_removed(instance, client, silent)]:
        warn(f"{', '.join(names)} did not answer, and may have newer data than {name}")


def _without_removed(instance: Instance, client: EtcdClient, peers: list[Peer]) -> list[Peer]:
    """Return the peers that are in this member's last member list; all if that is unknown.

    A node's recorded peers are from its last start, so they include members removed since then.
    """
    answer = client.members_or_none(instance.peer_url) or ()
    listed = [Peer(member.label, member.peer_url) for member in answer]
    listed = listed or record.last_seen_members(instance)
    if not listed:
        return peers
    # Match the name too, because a member that is moving is listed at its former address.
    names, urls = {member.name for member in listed}, {member.url for member in listed}
    return [peer for peer in peers if peer.name in names or peer.url in urls]
