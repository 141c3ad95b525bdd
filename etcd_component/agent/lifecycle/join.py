"""Command `join`: bootstrap the cluster, join it, or start the member again."""

from __future__ import annotations

import contextlib
import time
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Change, Edit
from etcd_component.advice.text import Text
from etcd_component.agent.decide import admission, joining
from etcd_component.agent.decide.joining import Observed, Step
from etcd_component.agent.decide.node_state import EXISTING
from etcd_component.agent.decide.verdict import Refuse
from etcd_component.agent.etcd import membership, peers, wal
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.fence import returning
from etcd_component.agent.lifecycle import bootstrap, learner, rejoin, root_reset, switch
from etcd_component.agent.member import (
    attempt,
    config_file,
    data_directory,
    data_owner,
    readiness,
    software,
)
from etcd_component.agent.restore import steps as restore
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import files, systemd
from etcd_component.agent.system.output import doing, refuse, refusing, say
from etcd_component.agent.upgrade import snapshot
from etcd_component.etcd_api.errors import AlreadyExists, ApiError
from etcd_component.etcd_api.members import CORRUPT, voter_urls

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.peer import Peer
    from etcd_component.agent.etcd.client import Client
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import JoinOptions, VersionOptions
    from etcd_component.etcd_api.members import Member

_PAUSE = 0.5
"""Seconds between two searches for a peer in a formed cluster."""
_TURN = 1.0
"""Seconds for another instance to be added."""
_TURN_PAUSE = 0.1
"""Seconds between two checks whether the cluster has room for a learner."""


def run(run: Run[JoinOptions]) -> None:
    """Bootstrap, join, or start the member again. Raises Refusal."""
    paths = run.paths
    instance, session = Instance.load(paths), Session.of(run)
    switch.switch_if_adopted(run, instance, session)
    _inherit_if_pending(run, instance, session)
    if peers_when_left := node_state.read(paths).peers_when_left:
        # The peers from when it left; the command line has all declared ones.
        markers.note_peers(paths, peers_when_left)
    returning.stop_for_rejoin(instance, run.options)
    seen, decision = _decide(run, instance, session)
    if isinstance(decision, joining.Resume):
        restore.give_up(run, instance, session.client)
        if not instance.holds_member:
            # It had no other data than the restored data.
            seen, decision = _decide(run, instance, session)
    if isinstance(decision, joining.Resume):
        if decision.restore_membership:
            restore_membership(run, instance)
        _resume(run, instance, session)
    elif isinstance(decision, joining.Join):
        _join(run, instance, session, decision.peer, seen)
    else:
        bootstrap.bootstrap(run, instance, session.client)
    rejoin.note_done(run, instance)
    if not node_state.read(paths).is_past_restore(run.options.restored):
        # It has joined the restored cluster, and must not count as a member of the former one.
        markers.note_restore_done(paths, run.options.restored)


def _inherit_if_pending(run: Run[JoinOptions], instance: Instance, session: Session) -> None:
    """Let root log in, and take the snapshot before the adoption. Raises Refusal.

    For a member that is adopted from another stack. Its unit stays.
    """
    paths, options = instance.paths, run.options
    state = node_state.read(paths)
    serves_logins = state.has_joined and instance.holds_member and not options.learner
    if not (options.adopt and serves_logins and state.is_taken_over):
        return
    root_reset.ensure(run, instance, session)
    if options.snapshot:
        session.choose_near(instance)
        size = session.require_status().size
        snapshot.save(session, paths, instance.name, "adoption", "before-adoption.db", size)


def _decide(
    run: Run[JoinOptions], instance: Instance, session: Session
) -> tuple[Observed, joining.Decision]:
    """Observe the instance and its peers until the decision is clear. Raises Refusal."""
    seen = _observe(run, instance)
    end = time.monotonic() + run.waits.peers
    while True:
        decision = joining.decide(seen)
        if isinstance(decision, Refuse):
            refuse(decision.reason)
        if decision is Step.WAIT:
            time.sleep(_PAUSE)
        if decision in {Step.ASK_PEERS, Step.WAIT}:
            known = returning.peers_to_join(instance, run.options.peers)
            reports = peers.observe(session.client, known)
            seen = replace(seen, reports=reports, may_wait=time.monotonic() < end)
        elif decision is Step.TRY_DATA:
            seen = replace(seen, verdict=rejoin.examine(run, instance, session))
        elif decision is Step.ASK_FOUNDERS:
            objection = attempt.objection(instance, session.client, founders=run.options.founders)
            seen = replace(seen, objection=objection)
        elif decision is Step.DISCARD_ATTEMPT:
            attempt.discard(instance)
            seen = _observe(run, instance)
        elif decision is Step.DISCARD_BLANK:
            attempt.discard_blank(instance)
            seen = _observe(run, instance)
        elif isinstance(decision, joining.SetAside):
            rejoin.set_data_aside(run, instance, session, decision.cause)
            seen = _observe(run, instance)
        else:
            return seen, decision


def _observe(run: Run[JoinOptions], instance: Instance) -> Observed:
    """The observations from the disk and the command line."""
    state, options = node_state.read(instance.paths), run.options
    return Observed(
        name=instance.name,
        cluster=instance.cluster,
        data=str(instance.data),
        peer_url=instance.peer_url,
        holds_member=instance.holds_member,
        has_membership=state.has_membership,
        has_joined=state.has_joined,
        has_left=state.has_left,
        has_begun=state.has_identity,
        is_blank=bootstrap.has_begun(instance, state) and wal.is_blank(instance.data),
        was_joining=state.was_joining,
        began_with_others=bootstrap.began_with_others(instance, state, options.founders),
        owns_data=data_owner.is_own(instance, options),
        rejoin_done=state.rejoin_done,
        was_reset=state.restore_done > 0 and not state.has_membership,
        has_copy=rejoin.copy_kept(state, options.rejoin) is not None,
        founders=options.founders,
        names_peers=bool(options.peers),
        rejoin=options.rejoin,
        repair=options.repair,
        knows_peers=bool(instance.known_peers(options.peers)),
    )


# ---- starting again


def restore_membership(run: Run[VersionOptions], instance: Instance) -> None:
    """Restore the membership files of an instance that still has its own data."""
    software.link_version(instance.paths, run.options.version)
    config_file.write_joined(instance)
    data_directory.prepare(instance)
    systemd.require("daemon-reload")
    say(f"{instance.name}: found its own data in {instance.data} and rejoins with them")


def _resume(run: Run[JoinOptions], instance: Instance, session: Session) -> None:
    """Start a member that has its data, and promote it if it should vote."""
    if not software.has_program(instance.paths):
        software.link_version(instance.paths, run.options.version)
    state = node_state.read(instance.paths)
    if bootstrap.has_begun(instance, state):
        founders = state.initial_cluster
        if not bootstrap.await_others(run, instance, session.client, founders):
            return
    else:
        # The last run may have been interrupted while it was joining.
        watcher = learner.LearnerWatcher(instance, session.client, None)
        watch = None if state.has_joined else watcher.check
        readiness.start_member(run, instance, session.client, run.waits.start, watch)
    if _must_be_promoted(run, instance, session.client):
        members = session.client.members_or_none(instance.peer_url, 10) or ()
        session.choose(voter_urls(members, instance.peer_urls))
        learner.promote(instance, session)
    run.result.member = "running"
    say(f"{instance.name}: runs, {bootstrap.role(instance, session.client)}")


def _must_be_promoted(run: Run[JoinOptions], instance: Instance, client: Client) -> bool:
    """Raises Refusal for a voter that is declared as a learner."""
    role = bootstrap.role(instance, client)
    decision = admission.decide_role(instance.name, role, wants_learner=run.options.learner)
    if isinstance(decision, Refuse):
        refuse(decision.reason)
    return decision


# ---- joining a formed cluster


def _join(
    run: Run[JoinOptions], instance: Instance, session: Session, peer: Peer, seen: Observed
) -> None:
    if seen.has_left:
        copy = data_directory.set_aside(instance.data, instance.paths.unit, "left")
        if copy is not None:
            say(f"{instance.name}: its former data is kept in {copy}")
    client = session.client
    known = rejoin.members_to_join(run, instance, client, peer.url)
    session.choose(voter_urls(known, instance.peer_urls))
    members = session.members()
    former = instance.own_among(members)
    decision = admission.decide_admission(seen, former)
    if former and decision is admission.Admission.REMOVE_FORMER:
        rejoin.refuse_without_disk(instance)
        if not former.is_learner:
            rejoin.check_quorum_of_others(instance, client, members)
        doing("removing the former member")
        membership.remove(session, instance, former)
        # The ID of a member contains the second in which it is added, and is never used again.
        time.sleep(1)
        say(f"{instance.name}: the former member {former.id} is removed")
        members = session.members()
        decision = admission.decide_admission(seen, None)
    if isinstance(decision, Refuse):
        refuse(decision.reason)
    _disarm_alarms_of_removed(instance, session, members, decided=seen.rejoin_is_requested)
    _set_leftovers_aside(instance)
    if decision is admission.Admission.ADD:
        _remove_abandoned_learners(run, instance, session, members)
        _add_learner(run, instance, session)
    listed = admission.initial_cluster(session.members(), instance.name, instance.peer_urls)
    bootstrap.prepare(run, instance, EXISTING, listed)
    # The member first receives all data from the others.
    watch = learner.LearnerWatcher(instance, client, session).check
    readiness.start_member(run, instance, client, run.waits.join, watch)
    if _must_be_promoted(run, instance, client):
        learner.promote(instance, session)
    run.result.member = "joined"
    say(f"{instance.name}: joined the cluster; runs, {bootstrap.role(instance, client)}")


def _disarm_alarms_of_removed(
    instance: Instance, session: Session, members: Sequence[Member], *, decided: bool
) -> None:
    """Disarm CORRUPT alarms of removed members, which keep every new member from becoming ready.

    etcd raises the alarm for member 0 if it does not know whose data is wrong. `decided` means that
    a person has found out and has requested a rejoin. Raises Refusal.
    """
    with refusing(ApiError, "the alarms cannot be read"):
        alarms = session.alarms()
    known = {member.id for member in members}
    for alarm in alarms:
        if alarm.kind != CORRUPT or alarm.member_id in known:
            continue
        if not alarm.member_id and not decided:
            refuse(
                Text(
                    "the alarm CORRUPT is raised, and etcd does not know whose data is wrong, so"
                    " no member can join. `etcdctl endpoint hashkv --cluster` shows which members"
                    " agree with the majority; raise {rejoin} on the {host} of one that does not."
                    " No changes were made",
                    rejoin=Edit("etcd_rejoin", Change.RAISE),
                )
            )
        whose = f"of the removed member {alarm.member_id:x}" if alarm.member_id else "of no member"
        body = {"action": "DEACTIVATE", "memberID": str(alarm.member_id), "alarm": CORRUPT}
        with refusing(ApiError, f"the alarm CORRUPT {whose} could not be disarmed"):
            session.call("maintenance/alarm", body)
        say(f"{instance.name}: the alarm CORRUPT {whose} is disarmed")


def _set_leftovers_aside(instance: Instance) -> None:
    """Move incomplete data aside: etcd would join with the old database, which lacks entries."""
    if data_directory.state(instance.data) == "none":
        return
    unit = instance.paths.unit
    if systemd.is_active(unit):
        refuse(f"{instance.name} is running, so its data was not changed")
    copy = data_directory.set_aside(instance.data, unit, rejoin.LABEL)
    say(f"{instance.name}: {instance.data}/member was incomplete; it was moved to {copy}")


def _remove_abandoned_learners(
    run: Run[JoinOptions], instance: Instance, session: Session, members: Sequence[Member]
) -> None:
    for abandoned in admission.abandoned_learners(members, run.options.peers):
        membership.remove(session, instance, abandoned, run.waits.abandoned)
        say(
            f"{instance.name}: the member {abandoned.id} at {abandoned.peer_url}, an unmanaged"
            " learner that never started, was removed from the cluster"
        )


def _add_learner(run: Run[JoinOptions], instance: Instance, session: Session) -> None:
    """Add this instance to the cluster when no other one is joining.

    etcd stores an `add` before it rejects it for too many learners, and 3.7 connects to such a
    member for good when it starts again. So none is requested that would be rejected.
    """
    doing(f"being added as a learner through {session.endpoint}")
    body = {"peerURLs": [instance.peer_url], "isLearner": True}
    seconds = session.waits.add
    end = time.monotonic() + seconds
    await_turn = partial(_await_turn, instance, session, run.options.peers, end)
    problem = f"member add {instance.name} failed"
    # AlreadyExists: an earlier request succeeded, but its response was lost.
    with refusing(ApiError, problem), contextlib.suppress(AlreadyExists):
        membership.change(session, instance, seconds, "add", body, before=await_turn)
    say(f"{instance.name}: added as a learner")


def _await_turn(instance: Instance, session: Session, declared: str, end: float) -> None:
    """Wait until the cluster has room for a learner, and no other instance is about to take it.

    Raises Refusal if there is no room at `end`, and AlreadyExists if this one has been added.
    """
    allowed = admission.max_learners(files.read_text(instance.paths.configuration))
    announced, before, since = "", None, 0.0
    while True:
        members, now = session.members(), time.monotonic()
        if instance.own_among(members):
            raise AlreadyExists(f"{instance.peer_url} is in the member list")
        learners = [member.label for member in members if not member.is_voter]
        ahead = admission.joining_ahead(members, declared, instance.peer_url)
        if (learners, ahead) != before:
            before, since = (learners, ahead), now
        if len(learners) < allowed:
            # An instance that is ahead may not be joining at all.
            if now - since >= _TURN * ahead:
                return
        else:
            others = ", ".join(learners)
            if now >= end:
                refuse(f"{instance.name} cannot join until {others} is a voter, or is removed")
            if others != announced:
                say(f"{instance.name}: waiting; {others} must become a voter first")
            announced = others
        time.sleep(_TURN_PAUSE)
