"""The health gate before a restart: wait until the cluster can do without this member.

The gate is open if the member may restart. The member must also hold the turn, the cluster-wide
lock that lets only one member stop at a time (`restart_lock`). The functions here observe the
cluster and wait. `shared/members/gate.py` makes the decision.
"""

from __future__ import annotations

import re
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.remedy import UP, Edit, Remedy
from etcd_component.advice.text import Text
from etcd_component.agent.etcd import observe
from etcd_component.agent.member.checks import next_start, reconnect_check, split_brain
from etcd_component.agent.member.data import space
from etcd_component.agent.member.process import start
from etcd_component.agent.member.turns import defrag_wait
from etcd_component.agent.runtime import disks, markers, preferred_leaders
from etcd_component.agent.system import systemd
from etcd_component.agent.system.waits import attempts
from etcd_component.etcd_api.errors import ApiError
from etcd_component.shared.diagnosis.symptom import CauseScope, SymptomRefusal
from etcd_component.shared.io import write_errors
from etcd_component.shared.io.output import doing, refuse, refusing, say, warn
from etcd_component.shared.io.parallel import for_each
from etcd_component.shared.machine.paths import RUN
from etcd_component.shared.members.gate import (
    LacksSpace,
    LacksVoter,
    Pass,
    View,
    connection_fault,
    decide,
)
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Trouble
from etcd_component.shared.values.parsing import first_group

if TYPE_CHECKING:
    from collections.abc import Collection

    from etcd_component.agent.etcd.client import EtcdClient
    from etcd_component.agent.etcd.session import Session
    from etcd_component.agent.member.turns.restart_lock import Turn
    from etcd_component.agent.runtime.frame import Run
    from etcd_component.agent.runtime.instance import Instance
    from etcd_component.etcd_api.members import Member

_PAUSE = 0.1
_RECONNECTION_PAUSE = 0.03


def pass_gate(
    run: Run, instance: Instance, session: Session, turn: Turn, unit: str = "", version: str = ""
) -> Pass | None:
    """Take the restart lock, and wait until this member may restart.

    Args:
        run: The agent's current command, with its timeouts.
        instance: The member to restart.
        session: The session of etcd's user root.
        turn: The lock that lets only one member restart at a time.
        unit: The systemd unit that runs the member, if that is not ours, as in an adoption.
        version: The version that the member will start with. By default, the linked one.

    Returns:
        The gate's decision, or None if the member went down, so that a restart does no harm.

    Raises:
        Refusal: The restart would endanger the cluster, or the member could not start again.
    """
    paths = instance.paths
    if not markers.can_note_start(paths, start.start_inputs(paths)):
        refuse(
            f"{instance.name} is not restarted: {RUN}, which records what a member was started"
            f" with, is not writable. {write_errors.advice(RUN)} and run `pulumi up` again"
        )
    turn.take()
    # In an adoption, check only the data. Other faults do no lasting harm, because a failed switch
    # to our unit returns to the previous installation.
    found = (
        next_start.find_data_obstacles(instance, unit)
        if unit
        else next_start.find_obstacles(instance, version)
    )
    next_start.require_none(instance, found)
    remaining = attempts(run.waits.gate, _PAUSE)
    while next(remaining, None) is not None:
        doing("checking the other members before the restart")
        view = turn.look(partial(_view_with_reconnect_check, instance, session), _is_open)
        result = decide(view)
        if isinstance(result, Pass):
            _handle_learners(instance, session, result)
            for fault in result.absent_voters:
                warn(f"{instance.name}: the higher quota is rolled out although {fault}")
            return result
        if not systemd.is_active(unit or paths.unit):
            return None
        may_disarm = view.is_full and not view.has_full_disk
        if isinstance(result, LacksSpace) and not (may_disarm and _try_disarm(session, view)):
            refuse(f"{instance.name} is not restarted: " + result.reason)
        reason = result.reason
        # A member gives no status while it is defragmented, which may take longer than the gate's
        # timeout. So wait for the defragmentation, and then restart the timeout.
        if defrag_wait.await_defragmentation(session.client, view.listed, run.waits.busy):
            remaining = attempts(run.waits.gate, _PAUSE)
    message = Text(
        "{name} is not restarted because the cluster could lose its quorum: {reason}",
        name=instance.name,
        reason=reason,
    )
    fix = Remedy(
        "Fix that and run {up} again. For a machine that will not come back, set {lost} on"
        " its {host}; for one with a new address, write that in its {line}",
        up=UP,
        lost=Edit("etcd_lost", True),
    )
    if not isinstance(result, LacksVoter):
        raise SymptomRefusal(message, fix)
    is_silent = any(each.is_voter and each.error for each in view.others or ())
    scope = CauseScope.NETWORK if is_silent else CauseScope.ANY
    raise SymptomRefusal(message, result.decision.append_rule(fix), scope=scope)


def _view_with_reconnect_check(instance: Instance, session: Session) -> View:
    """Return the state of all members, after checking for faults that waiting does not fix.

    Raises Refusal in a split brain, or if the member could not reconnect after its restart.
    """
    view = observe_members(instance, session)
    if not view.raises_quota:
        # Warn about peers that do not answer only if the gate is open. If the gate stays closed,
        # its error names them.
        denial = f"{instance.name} is not restarted"
        split_brain.require_one_running(instance, denial, warns=_is_open(view))
    if _is_open(view):
        others = [each for each in view.others or () if each.is_voter]
        healthy = [each.listed for each in others if each.listed and not each.error]
        reconnect_check.require(instance, healthy, len(others) + 1, is_recovery=view.is_cure)
    return view


def _is_open(view: View) -> bool:
    return isinstance(decide(view), Pass)


def _try_disarm(session: Session, view: View) -> bool:
    """Disarm NOSPACE if the members have enough free space. Return whether the alarm is off.

    The alarm may be out of date, because a change of address or an adoption may already have
    restarted the members with a higher quota.
    """
    with refusing(ApiError, "the alarm NOSPACE cannot be checked", "Run `pulumi up` again"):
        return not space.disarm(
            session, partial(observe.metrics_of_all, session.client, view.listed)
        )


def await_others(run: Run, instance: Instance, client: EtcdClient, turn: Turn, verb: str) -> None:
    """Wait at the health gate, with only the checks that need no login.

    Raises Refusal with the message "NAME is not `verb`", for example "is not restarted".
    """
    doing("checking the other members before the restart")
    split_brain.require_one_running(instance, f"{instance.name} is not {verb}")
    with refusing(ApiError, f"{instance.name} does not return its member list", "Run this again"):
        members = client.members(instance.peer_url)

    def not_ready() -> list[str]:
        # A member may have left while this one waited for the turn, so read the member list again.
        listed = client.members_or_none(instance.peer_url) or members
        others = [each for each in listed if each.is_voter and not each.is_at(instance.peer_urls)]
        ready = for_each(lambda other: other.started and client.is_ready(other.client_url), others)
        if all(ready):
            reconnect_check.require(instance, others, len(others) + 1)
        return [other.label for other, is_ready in zip(others, ready) if not is_ready]

    turn.take()
    next_start.require_none(instance, next_start.find_data_obstacles(instance))
    for _ in attempts(run.waits.gate, _PAUSE):
        waiting = turn.look(not_ready, lambda names: not names)
        decision = table.decide_in_trouble(
            Operation.RESTART, {Trouble.VOTER_AWAY} if waiting else ()
        )
        if not decision.is_refused:
            return
    message = Coded(
        decision.rule,
        "{name} is not {verb}, because the cluster could lose its quorum; not ready: {waiting}",
        name=instance.name,
        verb=verb,
        waiting=", ".join(waiting),
    )
    raise SymptomRefusal(
        message, decision.append_rule("Fix that and run this again"), scope=CauseScope.UNKNOWN
    )


def observe_members(instance: Instance, session: Session, down: Collection[int] = ()) -> View:
    """Return the state of all members, querying the others in parallel.

    Members whose IDs are in `down` are not queried.
    """
    preferred = preferred_leaders.read(instance.paths)
    reference = ObservedMember(address=session.endpoint)
    view = View(instance.name, reference, preferred=preferred)
    try:
        members = session.list_members()
        entry = instance.find_own_entry(members)
        others = [each for each in members if each is not entry]
        own = ObservedMember.from_entry(entry) if entry else None
        view = replace(view, own=own, others=tuple(map(ObservedMember.from_entry, others)))
        view = replace(view, alarms=session.alarms())
        view = replace(view, reference=reference.with_status(session.status()))
    except ApiError as error:
        return replace(view, reference=replace(reference, error=str(error)))

    def look(member: Member) -> ObservedMember:
        if member.id in down:
            return replace(ObservedMember.from_entry(member), error="nothing")
        return observe.status(session, member)

    if own and entry:
        # Use the URL in the member list, not the configured one: the process listens there until
        # its restart.
        own = replace(own, quota=observe.quota(session.client, entry))
    desired, is_full = space.desired_quota(instance), disks.is_full(instance)
    view = replace(view, own=own, desired_quota=desired, has_full_disk=is_full)
    return replace(view, others=tuple(for_each(look, others)))


def _handle_learners(instance: Instance, session: Session, passed: Pass) -> None:
    """Remove the abandoned learners, which never started, and warn about unhealthy ones."""
    for learner in passed.abandoned:
        described = (
            f"the member {learner.id:x} at {learner.peer_url}, a learner that never started,"
        )
        try:
            session.call("cluster/member/remove", {"ID": str(learner.id)})
        except ApiError as error:
            warn(f"{instance.name}: {described} cannot be removed: {error}")
        else:
            say(f"{instance.name}: {described} was removed from the cluster")
    if passed.unhealthy_learners:
        warn(
            f"{instance.name}: restarted with an unhealthy learner, which does not count for the"
            f" quorum: {'. '.join(passed.unhealthy_learners)}."
        )


def await_reconnection(run: Run, instance: Instance, client: EtcdClient) -> Member:
    """Wait until the other voters are connected to the restarted member. Raises Refusal.

    Return the member's entry in the member list. The next member may only restart after this. The
    check uses no login, since the restarted member would require a new one.
    """
    doing("waiting until the others see the restarted member")
    with refusing(ApiError, f"{instance.name} was restarted, but does not return its member list"):
        members = client.members(instance.peer_url)
    own = instance.find_own_entry(members)
    if own is None:
        refuse(
            Coded(
                "not-listed-after-restart",
                "{name} was restarted, but is not in its own member list",
                name=instance.name,
            )
        )
    voters = [
        member for member in members if member is not own and member.is_voter and member.started
    ]
    for _ in attempts(run.waits.settle, _RECONNECTION_PAUSE):
        reason = connection_fault(
            for_each(lambda voter: (voter.name, _count_connections(client, voter, own.id)), voters)
        )
        if not reason:
            return own
    raise SymptomRefusal(
        Text(
            "{name} was restarted, but {reason}; no further member is restarted",
            name=instance.name,
            reason=reason,
        ),
        "See `etcd-cluster status`",
        systemd.journal_tail(instance.paths.unit),
    )


def _count_connections(client: EtcdClient, voter: Member, peer: int) -> int | None:
    """Return the voter's number of connections to `peer`; None if it is down or has no leader."""
    text = client.metrics(voter.client_url)
    if not re.search("^etcd_server_has_leader 1", text, re.MULTILINE):
        return None
    streams = rf'^etcd_network_active_peers{{.*Remote="{peer:x}".*}} (\S+)$'
    return int(float(first_group(streams, text) or 0))
