"""Command `join`: make the instance a running member, in the way that `decide.joining` chooses.

Pulumi runs this one step for each member, so it also switches an adopted member to our unit, and
joins members to a restored cluster.
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_component.agent.decide import joining
from etcd_component.agent.decide.joining import JoinStep, Observed
from etcd_component.agent.etcd import peers, wal
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.fence import returning
from etcd_component.agent.lifecycle import add_member, bootstrap, rejoin, resume, switch, takeover
from etcd_component.agent.lifecycle.siblings import Siblings
from etcd_component.agent.member.checks import next_start, split_brain
from etcd_component.agent.member.data import data_owner
from etcd_component.agent.member.process import failed_join
from etcd_component.agent.member.turns.restart_lock import Turn
from etcd_component.agent.restore import steps as restore
from etcd_component.agent.runtime import markers, node_state, restore_progress
from etcd_component.agent.runtime.instance import Instance
from etcd_component.shared.diagnosis.symptom import CauseScope, SymptomRefusal
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.operations.verdict import RefuseVerdict

if TYPE_CHECKING:
    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.options import JoinOptions

_PAUSE = 0.5
"""Seconds between two searches for a peer in a formed cluster."""


def run(run: Run[JoinOptions]) -> None:
    """Bootstrap, join, or start the member again. Raises Refusal."""
    instance, session = Instance.load(run.paths), Session.from_run(run)
    with Siblings(run, instance) as siblings:
        _prepare(run, instance, session)
        state = node_state.read(run.paths)
        if cause := rejoin.damage_while_serving(run, instance, state):
            # Take the cluster-wide restart lock: the member still counts for the quorum, and others
            # may be about to rejoin too.
            with Turn(instance, run.waits.busy) as turn:
                turn.take()
                rejoin.set_data_aside(run, instance, state, session, siblings, cause, turn)
                _start(run, instance, session, siblings)
        else:
            _start(run, instance, session, siblings)


def _start(run: Run[JoinOptions], instance: Instance, session: Session, siblings: Siblings) -> None:
    seen, decision = _decide(run, instance, session, siblings)
    if isinstance(decision, joining.Resume):
        if decision.restore_membership:
            resume.restore_membership(run, instance, node_state.read(run.paths))
        resume.resume(run, instance, node_state.read(run.paths), session)
    elif isinstance(decision, joining.Join):
        add_member.add(run, instance, session, siblings, decision.peer, seen)
    else:
        bootstrap.bootstrap(run, instance, session.client)
    _note_done(run, instance, node_state.read(run.paths))


def _prepare(run: Run[JoinOptions], instance: Instance, session: Session) -> None:
    """Deal with a member that is adopted, has left, or has missed a restore. Raises Refusal."""
    switch.switch_if_adopted(run, instance, node_state.read(instance.paths), session)
    takeover.prepare_if_pending(run, instance, node_state.read(instance.paths), session)
    state = node_state.read(instance.paths)
    if former_peers := state.peers_when_left:
        # Restore the peers that the member knew when it left. The cluster may have members that the
        # command line does not declare.
        markers.note_peers(instance.paths, former_peers)
    returning.stop_for_rejoin(instance, state, run.options)


def _note_done(run: Run[JoinOptions], instance: Instance, state: NodeState) -> None:
    """Record the counters of this update, so that a repetition neither rejoins nor restores."""
    rejoin.note_done(run, instance, state)
    if not state.is_past_restore(run.options.restored):
        # The member has joined the restored cluster. Record the restore as done, so that the member
        # does not count as one that missed it.
        markers.note_restore_done(instance.paths, run.options.restored)
    restore_progress.forget_finished(instance.paths, state)
    restore_progress.discard_remains(instance, state)


def _decide(
    run: Run[JoinOptions], instance: Instance, session: Session, siblings: Siblings
) -> tuple[Observed, joining.JoinDecision]:
    """Take the preparatory steps that `joining.decide` asks for, until it says how to start.

    Returns the last observations and the final decision. Raises Refusal.
    """
    seen = _observe(run, instance)
    end = time.monotonic() + run.waits.peers
    while True:
        decision = joining.decide(seen)
        if isinstance(decision, RefuseVerdict):
            lacks_peers, reason = seen.reports and seen.reports.unreachable, decision.reason
            raise (
                SymptomRefusal(reason, scope=CauseScope.NETWORK) if lacks_peers else Refusal(reason)
            )
        if decision is JoinStep.WAIT:
            time.sleep(_PAUSE)
        state = node_state.read(instance.paths)
        if decision in {JoinStep.ASK_PEERS, JoinStep.WAIT}:
            # Check for a split brain before querying the peers. In the other order, a side of the
            # split could stop in between, and would still be reported as a cluster to join.
            split = split_brain.objection_to_join(instance, run.options.peers)
            known = returning.peers_to_join(instance, state, run.options.peers)
            reports = peers.observe(session.client, known)
            seen = replace(seen, reports=reports, split=split, may_wait=time.monotonic() < end)
        elif decision is JoinStep.TRY_DATA:
            seen = replace(seen, verdict=rejoin.examine(run, instance, state, session))
        elif decision is JoinStep.ASK_FOUNDERS:
            objection = failed_join.objection(
                instance, state, session.client, founders=run.options.founders
            )
            seen = replace(seen, objection=objection)
        elif decision is JoinStep.DISCARD_ATTEMPT:
            failed_join.discard(instance)
            seen = _observe(run, instance)
        elif decision is JoinStep.DISCARD_BLANK:
            failed_join.discard_blank(instance)
            seen = _observe(run, instance)
        elif isinstance(decision, joining.SetAside):
            rejoin.set_data_aside(run, instance, state, session, siblings, decision.cause)
            seen = _observe(run, instance)
        elif decision is JoinStep.GIVE_UP_RESTORE:
            restore.give_up(run, instance, state, session.client)
            if not (seen.holds_member and instance.holds_member):
                # The data has changed, so start over: the member got its former data back, or had
                # none except the restored data.
                return _decide(run, instance, session, siblings)
            seen = replace(seen, restore_is_open=False, was_switching=False)
        else:
            return seen, decision


def _observe(run: Run[JoinOptions], instance: Instance) -> Observed:
    """Collect the observations from the disk and the command line."""
    state, options = node_state.read(instance.paths), run.options
    return Observed(
        name=instance.name,
        cluster=instance.cluster,
        data=str(instance.data),
        peer_url=instance.peer_url,
        # A running etcd still has its data open even if the files were deleted, so that counts as
        # data too.
        holds_member=instance.holds_member or bool(next_start.find_data_obstacles(instance)),
        has_membership=state.has_membership,
        has_joined=state.has_joined,
        has_left=state.has_left,
        has_begun=state.has_written_data,
        is_blank=bootstrap.has_begun(instance, state) and wal.is_blank(instance.data),
        was_joining=state.was_joining,
        began_with_others=bootstrap.began_with_others(instance, state, options.founders),
        owns_data=data_owner.is_own(instance, options),
        rejoin_done=state.rejoin_done,
        was_reset=state.restore_done > 0 and not state.has_membership,
        restore_is_open=not state.is_past_restore(options.restored),
        was_switching=state.is_switching_to_restore(options.restored),
        has_copy=rejoin.find_kept_copy(state, options.rejoin) is not None,
        founders=options.founders,
        is_new=options.new or bool(options.founders),
        names_peers=bool(options.peers),
        rejoin=options.rejoin,
        repair=options.repair,
        knows_peers=bool(instance.known_peers(options.peers)),
    )
