"""Command `remove-member`: remove a member whose machine is lost.

It runs on any machine of the cluster, even one that is about to join: etcd accepts no new member
while a voter is down, so the lost member must be removed first.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.agent.decide.peer_reports import FORMED, FORMING
from etcd_component.agent.etcd import membership, observe
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.member.checks import split_brain
from etcd_component.agent.member.process.readiness import describe_peers
from etcd_component.agent.runtime.instance import Instance
from etcd_component.etcd_api.members import find_by_peer_url, voter_urls
from etcd_component.shared.io.output import Refusal, doing, refuse, say
from etcd_component.shared.machine.service import ALONE
from etcd_component.shared.members import leaving
from etcd_component.shared.members.peer import Peer, parse_peers
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.verdict import RefuseVerdict

if TYPE_CHECKING:
    from collections.abc import Container, Sequence

    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import RemoveMemberOptions
    from etcd_component.etcd_api.members import Member


def run(run: Run[RemoveMemberOptions]) -> None:
    """Remove the member that `--lost NAME=PEER-URL` specifies. Raises Refusal."""
    instance, session = Instance.load(run.paths), Session.from_run(run)
    client = session.client
    named = parse_peers(run.options.lost)
    if len(named) != 1:
        refuse("`remove-member` needs --lost NAME=PEER-URL")
    lost = named[0]
    # Do not warn about silent members: the lost one is expected to be silent, and the update warns
    # of any other.
    denial = f"{lost.name} is not removed"
    split_brain.require_one_running(instance, denial, run.options.peers, warns=False)
    session.choose(_find_surviving_voters(client, instance, lost, run.options.peers))
    members = session.members()
    declared = {instance.name, *(peer.name for peer in parse_peers(run.options.peers))}
    theirs = find_lost_member(lost, members, declared)
    if theirs is None:
        say(f"{lost.name}: the cluster no longer has this member")
        return
    for url in dict.fromkeys([lost.url, theirs.peer_url]):
        if client.probe(url).kind not in {FORMED, FORMING}:
            continue
        stop = (
            ". As it is a learner, you can also run"
            f" `systemctl stop {ALONE} {instance.paths.unit}` there"
        )
        refuse(
            Text(
                "{name} answers at {url}, so it is not lost. Delete {etcd_lost} from its {host},"
                " or restore its {line}, and run `pulumi up`; to remove it from the cluster,"
                " delete its {line} then{is_learner}. Nothing was removed",
                name=lost.name,
                url=url,
                is_learner=stop if theirs.is_learner else "",
            )
        )
    doing("checking the remaining members")
    others = observe.remaining_voters(client, members, theirs)
    decision = leaving.decide_remove_lost(ObservedMember.from_entry(theirs), others)
    if isinstance(decision, RefuseVerdict):
        refuse(
            Coded(
                "lost-member-not-removable",
                "{name} cannot be removed: {reason}. Start one of the others; if none can be"
                " started, restore a snapshot into a new cluster. Nothing was removed",
                name=lost.name,
                reason=decision.reason,
            )
        )
    doing("removing the lost member")
    membership.remove(session, instance, theirs)
    say(f"{lost.name}: the lost member was removed from the cluster")


def find_lost_member(
    lost: Peer, members: Sequence[Member], declared: Container[str]
) -> Member | None:
    """Return the lost member's entry, even if the cluster never learned its new address.

    The entry is found by URL, or else by name. A name that is still in `declared` is not matched:
    it belongs to an instance whose address was corrected, and which stays in the cluster.
    """
    named = (each for each in members if each.name == lost.name and each.name not in declared)
    return find_by_peer_url(members, [lost.url]) or next(named, None)


def _find_surviving_voters(
    client: EtcdClient, instance: Instance, lost: Peer, named: str
) -> list[str]:
    """Return the client URLs of the started voters except the lost one. Raises Refusal."""
    known = instance.known_peers(named)
    for url in (instance.peer_url, *(peer.url for peer in known)):
        if url == lost.url:
            continue
        doing(f"querying the member at {url}")
        survivors = voter_urls(client.members_or_none(url) or (), [lost.url])
        if survivors:
            return survivors
    peers = "\n".join(describe_peers(client, known))
    raise Refusal(
        f"no member of cluster {instance.cluster} answers, so {lost.name} cannot be removed:\n"
        f"{peers}"
    )
