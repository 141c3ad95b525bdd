"""Command `leave`: transfer the leadership, remove the member from the cluster, stop etcd."""

from __future__ import annotations

import time
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.advice.text import Text
from etcd_component.agent.etcd import leadership, membership, observe
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.member.checks import split_brain
from etcd_component.agent.member.data import data_owner
from etcd_component.agent.member.installation import config_file
from etcd_component.agent.member.process import shutdown
from etcd_component.agent.member.process.readiness import describe_peers, remember_peers
from etcd_component.agent.member.turns import leader_zone
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.runtime import claim_file, markers, node_state, preferred_leaders
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import dependents, systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError, UnexpectedAnswer, Unreachable
from etcd_component.etcd_api.members import voter_urls
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, refuse, refusing, say, warn
from etcd_component.shared.machine.dependent_units import FOLLOW_AN_EXIT
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members import leaving, sides
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.verdict import Proceed, RefuseVerdict

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.etcd_api.members import Member


def run(run: Run) -> None:
    """Remove this machine's member from its cluster, and stop it. Raises Refusal."""
    paths, state = run.paths, node_state.read(run.paths)
    if not _may_be_member(paths, state):
        if state.has_left and not config_file.is_composed(paths, state):
            # The last run was interrupted after it recorded that the member has left, so finish its
            # cleanup.
            markers.forget_attempt(paths)
            config_file.compose_if_configured(paths)
        say(f"cluster {paths.cluster} has no member on this machine")
        return
    instance, session = _load(paths), Session.from_run(run)
    dependents.require_none(paths.unit, f"{instance.name} cannot leave", *FOLLOW_AN_EXIT)
    doing("looking for the other members")
    found = split_brain.require_one_running(instance, f"{instance.name} cannot leave")
    if split_brain.is_stopped_side(instance, found):
        warn(f"{instance.name} leaves with the writes of its side: {sides.describe_split(found)}")
    seen = _observe_peers(session.client, instance, state)
    departure = leaving.how_to_leave(seen)
    if isinstance(departure, RefuseVerdict):
        refuse(departure.reason)
    if departure is leaving.WayOfLeaving.THROUGH_VOTERS:
        session.choose(seen.voters)
        _remove_self(session, instance)
    else:
        say(f"{instance.name}: has not joined, so there is nothing to leave")
    _stop(instance)


def _may_be_member(paths: Paths, state: NodeState) -> bool:
    """Return whether a cluster may list the instance, even if its membership file is lost."""
    if state.has_membership:
        return True
    claimed = claim_file.read(paths)
    return not state.has_left and (
        state.has_written_data
        or state.knows_peers
        or bool(claimed and claimed.data and node_state.holds_member(Path(claimed.data)))
    )


def _load(paths: Paths) -> Instance:
    if not files.has_content(paths.configuration):
        if not files.has_content(paths.settings):
            refuse(
                Text(
                    "{configuration} is missing, so the other members are unknown, and cluster"
                    " {cluster} may still list the member of this machine. Nothing was removed."
                    " Run `etcdctl member remove` on another node; or restore its {line} with a"
                    " raised {etcd_repair}, run `pulumi up`, then delete the {line}",
                    configuration=paths.configuration,
                    cluster=paths.cluster,
                )
            )
        config_file.compose(paths)
    return Instance.load(paths)


def _observe_peers(
    client: EtcdClient, instance: Instance, state: NodeState
) -> leaving.LeaveObservation:
    """Find the other voters, from this member's peer port or else from its recorded peers."""
    paths = instance.paths
    members: Sequence[Member] = ()
    try:
        members = client.members(instance.peer_url)
    except Unreachable:
        pass
    except UnexpectedAnswer as error:
        refuse(f"{instance.name} cannot leave: {error}. Nothing was removed")
    answers, voters = bool(members), voter_urls(members, instance.peer_urls)
    if answers:
        # Record the peers, so that an empty list means that there are no other members.
        remember_peers(instance, state, client)
        state = node_state.read(paths)
    # If the member has not finished joining, also ask the members that it was to bootstrap with or
    # to join.
    known = instance.known_peers("" if state.has_joined else state.initial_cluster)
    if not answers or not (voters or state.has_joined):
        listed = [member for peer in known for member in client.members_or_none(peer.url) or ()]
        voters = [*dict.fromkeys(voter_urls(listed, instance.peer_urls))]
    others = [member for member in members if not member.is_at(instance.peer_urls)]
    return leaving.LeaveObservation(
        name=instance.name,
        voters=tuple(voters),
        learners_only=bool(others) and all(other.is_learner for other in others),
        peers=() if voters else tuple(describe_peers(client, known)),
        has_joined=state.has_joined or not state.has_membership,
        answers=answers,
        peers_noted=state.knows_peers,
        peers_file=str(paths.known_peers),
        unit=paths.unit,
    )


def _remove_self(session: Session, instance: Instance) -> None:
    with Turn(instance, session.waits.busy) as turn:
        own = _await_quorum_without(session, instance, turn)
        if own is None:
            say(f"{instance.name}: the cluster no longer has this member")
            return
        if own.is_voter:
            _transfer_leadership(session, instance, own)
        doing("being removed from the cluster")
        turn.confirm()
        membership.remove(session, instance, own)
    say(f"{instance.name}: removed from the cluster")


def _await_quorum_without(session: Session, instance: Instance, turn: Turn) -> Member | None:
    """Wait until the others have a quorum without this member. Raises Refusal.

    Returns its entry in the member list; None if it has been removed. The others may be unhealthy
    for a moment if another member is leaving at the same time and has just transferred the
    leadership.
    """

    def look() -> tuple[Member | None, Proceed | RefuseVerdict]:
        members = session.members()
        own = instance.find_own_entry(members)
        doing("checking the remaining members")
        if own is None:
            return None, Proceed()
        others = observe.remaining_voters(session.client, members, own)
        return own, leaving.decide_leave(ObservedMember.from_entry(own), others)

    # Only a running member needs the cluster-wide restart lock (the turn). Removing a member that
    # is down takes nothing from the quorum, and may even restore the cluster's health.
    if runs := systemd.is_active(instance.paths.unit):
        turn.take()
    for more in attempts(session.waits.leave):
        own, decision = turn.look(look, lambda seen: seen[1] == Proceed()) if runs else look()
        if isinstance(decision, Proceed):
            break
        if not more:
            refuse(f"{instance.name} cannot leave: " + decision.reason + ". Nothing was removed")
        session.choose_again()
    return own


def _transfer_leadership(session: Session, instance: Instance, own: Member) -> None:
    if not systemd.is_active(instance.paths.unit):
        return
    doing("transferring the leadership")

    def transfer() -> None:
        status = session.status()
        if status.leader == own.id:
            # Without a preferred successor, choose the session's endpoint: it is another voter, and
            # was healthy a moment ago.
            successor = _find_preferred_successor(session, instance, own) or status.member_id
            leadership.transfer_leadership(session, own.client_url, successor)
            say(f"{instance.name}: handed the leadership over")

    problem = f"{instance.name} is the leader and could not hand over"
    with refusing(ApiError, problem, "Nothing was removed"):
        session.retry(transfer, session.waits.leave, lambda _: True)


def _find_preferred_successor(session: Session, instance: Instance, own: Member) -> int | None:
    """Return the ID of another healthy voter in the preferred zone, or None. Raises ApiError."""
    if not (names := preferred_leaders.read(instance.paths)):
        return None
    chosen = leader_zone.choose_successor(session, own, names)
    return None if isinstance(chosen, RefuseVerdict) else chosen.id


def _stop(instance: Instance) -> None:
    paths = instance.paths
    doing("stopping etcd")
    shutdown.begin("stop", paths.unit, instance.data)
    systemd.turn_off(paths.unit)
    if instance.real.is_dir():
        data_owner.write(instance, left=time.strftime("%Y-%m-%d"))
    # Record that the member has left only after the owner file is written. A repeated run that
    # finds this record ends early, and would not write the owner file.
    markers.note_left(paths, node_state.known_peers(paths))
    config_file.compose_if_configured(paths)
