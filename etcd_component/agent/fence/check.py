"""Asking the peers which cluster they serve, and stopping this member if it missed a restore.

A restore creates a new cluster ID, and so replaces the cluster that this member's data belongs to.
"""

from __future__ import annotations

import contextlib
import threading
import time
from typing import TYPE_CHECKING

from etcd_component.agent.decide import lineage
from etcd_component.agent.decide.node_state import Replaced
from etcd_component.agent.etcd import wal
from etcd_component.agent.etcd.client import SHORT, EtcdClient
from etcd_component.agent.fence import callers, record
from etcd_component.agent.runtime import claim_file, markers, node_state
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.io.output import Refusal, complain, say
from etcd_component.shared.members.peer import Peer

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Membership
    from etcd_component.shared.machine.paths import Paths


class Poll:
    """Queries peers in parallel. One that hangs, even in the resolver, holds up no other."""

    def __init__(self, client: EtcdClient, seconds: float = SHORT) -> None:
        """Create a poll. `seconds` is the time limit for all peers together."""
        self.client = client
        self._seconds = seconds
        self._threads: dict[str, threading.Thread] = {}

    def ask(self, peers: Iterable[Peer]) -> dict[Peer, Membership]:
        """Query the peers' memberships, and return the answers that arrive in time."""
        answers: dict[Peer, Membership] = {}

        def query(peer: Peer) -> None:
            with contextlib.suppress(ApiError):
                answers[peer] = self.client.membership(peer.url, self._seconds)

        end = time.monotonic() + self._seconds
        self._threads = {url: thread for url, thread in self._threads.items() if thread.is_alive()}
        for peer in peers:
            if peer.url not in self._threads:
                self._threads[peer.url] = threading.Thread(target=query, args=(peer,), daemon=True)
                self._threads[peer.url].start()
        for thread in self._threads.values():
            thread.join(max(end - time.monotonic(), 0))
        return answers.copy()


def lineage_of(paths: Paths, state: NodeState) -> lineage.Lineage:
    """Return what is needed to compute the cluster IDs of later restores.

    The field `owner` is empty if the file that names this machine's stack is lost.
    """
    restored = state.restore_done
    return lineage.Lineage(paths.cluster, claim_file.read_holder(paths).owner, restored)


def find_missed_restore(instance: Instance, poll: Poll) -> Replaced | None:
    """Return the restore that has replaced the cluster of this member's data, if one is known.

    The member may have missed a restore even if the result is None, because peers may not have
    answered.
    """
    state = node_state.read(instance.paths)
    if known := record.known_replacement(instance, state):
        return known
    own = wal.cluster_id(instance.data)
    peers = _peers(instance, state, own) if own else []
    for peer, answer in poll.ask(peers).items():
        if answer.cluster_id == own:
            continue
        urls = {
            *instance.peer_urls,
            *(other.url for other in peers),
            *(member.peer_url for member in answer.members),
        }
        # Read the node's state again: an update may have ended a restore while the peers were
        # asked.
        ours = lineage_of(instance.paths, node_state.read(instance.paths))
        if number := lineage.find_later_restore(ours, own, answer.cluster_id, frozenset(urls)):
            return Replaced(own, number, peer.name)
    return None


def _peers(instance: Instance, state: NodeState, cluster_id: int) -> list[Peer]:
    """Return the peers to ask: the members last seen, including those that joined later.

    Members that a restore left behind count too, because the next restore may begin on one of them.
    Querying them also shows them this member's address. Likewise, this member queries the unknown
    machines that are connected to its own peer port (`callers`).
    """
    members = [member for member in state.members_seen if member.cluster_id == cluster_id]
    peers = [Peer(member.name, member.peer_url) for member in members] or instance.known_peers()
    former = [Peer(member.name, member.peer_url) for member in record.left_behind(instance, state)]
    known = [*peers, *former, *state.left_behind]
    known += callers.find_unknown(instance.peer_url, known)
    return [peer for peer in known if peer.url not in instance.peer_urls]


def enforce(instance: Instance, poll: Poll) -> None:
    """Stop etcd, or cancel its start, if its cluster was replaced."""
    replaced = find_missed_restore(instance, poll)
    # Compare the cluster ID again: an update may have given the member other data while the peers
    # were asked, and then the member must not be stopped.
    if replaced is None or replaced.cluster_id != wal.cluster_id(instance.data):
        return
    try:
        markers.note_replaced(instance.paths, replaced)
    except Refusal as error:
        # Stop etcd even if the marker cannot be written, as on a full disk.
        complain(str(error))
    say(f"fenced: {replaced}")
    systemd.cancel_start(instance.paths.unit)


def before_start(instance: Instance) -> None:
    """Cancel the start of a member whose cluster was replaced."""
    enforce(instance, Poll(EtcdClient(instance.paths.pki)))
