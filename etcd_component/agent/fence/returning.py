"""Updates of a member that missed a restore. Such a member may only rejoin the restored cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.remedy import UP, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.decide.node_state import Replaced
from etcd_component.agent.decide.peer_reports import UNREACHABLE
from etcd_component.agent.etcd import wal
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.fence import check
from etcd_component.agent.runtime import markers
from etcd_component.agent.system import systemd
from etcd_component.shared.io.output import refuse
from etcd_component.shared.members.peer import parse_peers

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.agent.runtime.options import PeerOptions
    from etcd_component.shared.members.peer import Peer


def stop_for_rejoin(instance: Instance, state: NodeState, options: PeerOptions) -> None:
    """Stop a member that missed a restore. Raises Refusal unless etcd_rejoin was raised."""
    paths = instance.paths
    is_member = state.has_joined and instance.holds_member
    if not is_member or state.is_past_restore(options.restored):
        return
    used = state.rejoin_done
    rejoins = options.rejoin > used
    poll = check.Poll(EtcdClient(paths.pki))
    replaced = check.find_missed_restore(instance, poll)
    missed_earlier = replaced is not None and replaced.number < options.restored
    if state.is_stopped_for_restore and not (rejoins or missed_earlier):
        # The member has not missed this restore: it was stopped for it, and the restore is being
        # given up.
        return
    replaced = replaced or _find_among_declared(instance, options, poll)
    if replaced is None:
        _refuse_silence(instance, options)
        return
    if not rejoins:
        refuse(
            Text(
                "{name}: {replaced}. Set {etcd_rejoin} on this {host} to {number} and run `pulumi"
                " up`: it joins with the restored data, and a copy of its own is kept",
                name=instance.name,
                replaced=replaced,
                number=used + 1,
            )
        )
    markers.note_replaced(paths, replaced)
    systemd.stop(paths.unit)


def _find_among_declared(
    instance: Instance, options: PeerOptions, poll: check.Poll
) -> Replaced | None:
    """Return a missed restore if a declared peer serves another cluster without this member.

    Peers that the stack declares are trusted, so this also finds a restore whose cluster ID
    `decide.lineage` does not recognise.
    """
    own = wal.cluster_id(instance.data)
    for peer, answer in poll.ask(parse_peers(options.peers)).items():
        if own and answer.cluster_id != own and not instance.find_own_entry(answer.members):
            return Replaced(own, options.restored, peer.name)
    return None


def _refuse_silence(instance: Instance, options: PeerOptions) -> None:
    """Raise Refusal if a declared peer is unreachable, since it may serve the restored data.

    Going on would record the restore as given up. This member would then never be stopped for
    having missed it.
    """
    client = EtcdClient(instance.paths.pki)
    for peer in parse_peers(options.peers):
        if (state := client.probe(peer.url)).kind == UNREACHABLE:
            refuse(
                Text(
                    "{name} is {state} from {instance_name}, and may serve the restored data."
                    " {fix}",
                    name=peer.name,
                    state=state,
                    instance_name=instance.name,
                    fix=Remedy(
                        "Make {url} reachable, or set `{lost}` on the {host} that is cut off;"
                        " then run {up} again",
                        url=peer.url,
                        lost=Edit("etcd_lost", True),
                        up=UP,
                    ),
                )
            )


def peers_to_join(instance: Instance, state: NodeState, named: str) -> list[Peer]:
    """Return the known peers, except those that may still serve a replaced cluster."""
    peers = instance.known_peers(named)
    replaced = state.replaced
    if replaced is None:
        return peers
    answers = check.Poll(EtcdClient(instance.paths.pki)).ask(peers)
    return [
        peer
        for peer in peers
        if peer in answers and answers[peer].cluster_id != replaced.cluster_id
    ]
