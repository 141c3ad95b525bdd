"""Joining a formed cluster: as a learner first, and in place of a former member for a rejoin."""

from __future__ import annotations

import contextlib
import time
from functools import partial
from typing import TYPE_CHECKING

from etcd_component.advice.remedy import Edit, EditKind, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.decide import admission
from etcd_component.agent.decide.joining import Observed
from etcd_component.agent.decide.node_state import EXISTING
from etcd_component.agent.etcd import membership
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.lifecycle import bootstrap, learner, rejoin
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.installation import client_url
from etcd_component.agent.member.process import readiness
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.errors import AlreadyExists, ApiError
from etcd_component.etcd_api.members import CORRUPT, voter_urls
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, progress, refuse, refusing, say
from etcd_component.shared.members.configuration import max_learners
from etcd_component.shared.operations.verdict import RefuseVerdict

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.lifecycle.siblings import Siblings
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import JoinOptions
    from etcd_component.etcd_api.members import Member
    from etcd_component.shared.members.peer import Peer

_TURN = 1.0
"""Seconds to wait for each instance that is ahead of this one to be added."""
_TURN_PAUSE = 0.1
"""Seconds between two checks whether the cluster has room for a learner."""


def add(
    run: Run[JoinOptions],
    instance: Instance,
    session: Session,
    siblings: Siblings,
    peer: Peer,
    seen: Observed,
) -> None:
    """Make the instance a running member of the cluster that `peer` is in. Raises Refusal."""
    if seen.has_left:
        copy = data_directory.set_aside(instance.data, instance.paths, "left")
        if copy is not None:
            say(f"{instance.name}: its former data is kept in {copy}")
    client = session.client
    known = rejoin.members_to_join(run, instance, client, peer.url)
    session.choose(voter_urls(known, instance.peer_urls))
    members = session.members()
    former = instance.find_own_entry(members) or admission.find_at_former_port(seen, members)
    decision = admission.decide_admission(seen, former)
    if former and decision is admission.Admission.REMOVE_FORMER:
        if not former.is_learner:
            rejoin.check_quorum_of_others(instance, client, members)
            rejoin.await_room_for_learner(run, instance, session, siblings, members)
        doing("removing the former member")
        membership.remove(session, instance, former)
        # Wait for the next second. etcd derives a member's ID from its URL and the second in which
        # it is added, and never reuses a removed ID.
        time.sleep(1)
        say(f"{instance.name}: the former member {former.id:x} is removed")
        members = session.members()
        decision = admission.decide_admission(seen, None)
    if isinstance(decision, RefuseVerdict):
        refuse(decision.reason)
    decided = admission.is_declared_corrupt(seen, former)
    _disarm_alarms_of_removed(instance, session, members, decided=decided)
    _set_leftovers_aside(instance)
    if decision is admission.Admission.ADD:
        _remove_abandoned_learners(run, instance, session, members)
        _add_learner(run, instance, session, siblings)
    listed = admission.initial_cluster(session.members(), instance.name, instance.peer_urls)
    # Hide the new learner from Patroni. Skip that for a founder (a voter of the initial cluster)
    # that starts late: it is a voter from the beginning.
    if not (former and former.is_voter and decision is admission.Admission.COMPLETE):
        learner.hide_until_promotion(run, instance, run.options.version)
    bootstrap.prepare(run, instance, EXISTING, listed)
    # The member is not ready until it has received all data from the others, so watch and report
    # its progress.
    watch = learner.LearnerWatcher(instance, client, session).check
    readiness.start_member(run, instance, client, run.waits.join, watch)
    if learner.must_be_promoted(run, instance, client):
        instance = learner.promote(run, instance, session)
    client_url.end_hiding(instance.paths)
    run.result.member = "joined"
    say(f"{instance.name}: joined the cluster; runs, {bootstrap.query_role(instance, client)}")


def _disarm_alarms_of_removed(
    instance: Instance, session: Session, members: Sequence[Member], *, decided: bool
) -> None:
    """Disarm CORRUPT alarms of removed members, which keep every new member from becoming ready.

    etcd raises the alarm for member 0 if it does not know whose data is wrong. That alarm is only
    disarmed with `decided`, which means that a person has identified the corrupt member by
    requesting its rejoin. Raises Refusal.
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
                    " no member can join. {fix}. No changes were made",
                    fix=Remedy(
                        "`etcdctl endpoint hashkv --cluster` shows which members agree with the"
                        " majority; raise {rejoin} on the {host} of one that does not. If the"
                        " cluster has a learner, name the voters in place of `--cluster`",
                        rejoin=Edit("etcd_rejoin", EditKind.RAISE),
                    ),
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
    copy = data_directory.set_aside(instance.data, instance.paths, rejoin.LABEL)
    say(f"{instance.name}: {instance.data}/member was incomplete; it was moved to {copy}")


def _remove_abandoned_learners(
    run: Run[JoinOptions], instance: Instance, session: Session, members: Sequence[Member]
) -> None:
    for abandoned in admission.abandoned_learners(members, run.options.peers):
        membership.remove(session, instance, abandoned, run.waits.abandoned)
        say(
            f"{instance.name}: the member {abandoned.id:x} at {abandoned.peer_url}, an unmanaged"
            " learner that never started, was removed from the cluster"
        )


def _add_learner(
    run: Run[JoinOptions], instance: Instance, session: Session, siblings: Siblings
) -> None:
    """Add this instance to the cluster as a learner, once no other instance is joining.

    An `add` is never requested while the cluster has too many learners. etcd would store the
    request before it rejects it, and after a restart 3.7 would keep connecting to the rejected
    member forever.
    """
    doing(f"being added as a learner through {session.endpoint}")
    body = {"peerURLs": [instance.peer_url], "isLearner": True}
    seconds = session.waits.add
    end = time.monotonic() + seconds
    await_turn = partial(_await_turn, instance, session, siblings, run.options.peers, end)
    problem = f"member add {instance.name} failed"
    # Ignore AlreadyExists, which means that an earlier request succeeded but its response was lost.
    with refusing(ApiError, problem), contextlib.suppress(AlreadyExists):
        membership.change(session, instance, seconds, "add", body, before=await_turn)
    progress(f"{instance.name}: added as a learner")


def _await_turn(
    instance: Instance, session: Session, siblings: Siblings, declared: str, end: float
) -> None:
    """Wait until the cluster has room for a learner, and no other instance is about to take it.

    Raises Refusal if the join of a learner in the way fails, or there is no room at the monotonic
    time `end`. Raises AlreadyExists if this instance is already in the member list.
    """
    allowed = max_learners(files.read_text(instance.paths.configuration))
    announced, before, since = "", None, 0.0
    while True:
        members, now = session.members(), time.monotonic()
        if instance.find_own_entry(members):
            raise AlreadyExists(f"{instance.peer_url} is in the member list")
        learners = [member for member in members if not member.is_voter]
        ahead = admission.count_joining_ahead(members, declared, instance.peer_url)
        if (learners, ahead) != before:
            before, since = (learners, ahead), now
        if len(learners) < allowed:
            # Let the instances whose URLs sort before ours join first. Wait only for a limited
            # time, since they may not be joining at all.
            if now - since >= _TURN * ahead:
                return
        else:
            siblings.refuse_if_failed(session.client, members, learners)
            others = ", ".join(each.label for each in learners)
            if now >= end:
                reason = f"{instance.name} cannot join until {others} is a voter, or is removed"
                raise siblings.timeout_error(reason, learners)
            if others != announced:
                progress(f"{instance.name}: waiting; {others} must become a voter first")
            announced = others
        time.sleep(_TURN_PAUSE)
