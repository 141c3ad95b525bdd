"""Whether a member may restart: all other voters must be healthy and in one cluster.

Learners do not count for the quorum, so they never block a restart, which may even fix them.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.agent.decide.verdict import Refuse
from etcd_component.etcd_api import quorum
from etcd_component.etcd_api.members import NOSPACE, at_peer_url

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.etcd_api.members import Alarm, Member, MemberStatus

LAG = 1000
"""A member that is this many entries behind counts as unhealthy."""
NO_SPACE = "the alarm NOSPACE is raised: run `etcd-cluster defrag`, or raise etcd_quota"


@dataclass(frozen=True)
class Seen:
    """The observed state of another member."""

    member: Member
    status: MemberStatus | None = None
    error: str = ""
    """Why there is no status."""
    token_refused: bool = False
    """Whether it answered but rejected the token."""
    ready: bool = False
    """Whether `/readyz` succeeds; for a learner, without the check `non_learner`."""


@dataclass(frozen=True)
class View:
    """The observed state of the cluster. Unknown values are None, and `error` is the reason."""

    name: str
    """The name of the member to restart."""
    peer_urls: Sequence[str]
    """The peer URLs of that member: the current and the new one."""
    endpoint: str
    """The client URL that was queried, usually the member's own."""
    members: tuple[Member, ...] | None = None
    alarms: tuple[Alarm, ...] | None = None
    reference: MemberStatus | None = None
    """The status of the endpoint."""
    others: tuple[Seen, ...] = ()
    quota: float | None = None
    """The quota of the running process in bytes; only read if an alarm is raised."""
    desired_quota: int = 0
    """The quota in the configuration, in bytes."""
    error: str = ""


@dataclass(frozen=True)
class Pass:
    """The member may restart."""

    own: Member
    leads: bool
    """Whether it is the leader and must transfer the leadership first."""
    successor: Member | None
    """The member that takes over the leadership; None in a cluster of one voter."""
    abandoned: tuple[Member, ...] = ()
    """Learners that never started."""
    unhealthy_learners: tuple[str, ...] = ()
    """The problems of other learners."""


def decide(view: View) -> Pass | Refuse:
    """Whether the member may restart now. A refusal may be temporary.

    All declared members have joined before the first rollout starts, so a learner that never
    started is left from a failed join. It is removed here: nothing else would do it, and etcd
    accepts no other learner while it exists.
    """
    fault = _cluster_fault(view)
    if fault:
        return Refuse(fault)
    assert view.members is not None
    assert view.reference is not None
    unhealthy_learners, abandoned, voters, faults = [], [], [], []
    own = at_peer_url(view.members, view.peer_urls)
    seen = {other.member.id: other for other in view.others}
    for member in view.members:
        if member is own:
            continue
        fault = _fault(seen.get(member.id, Seen(member, error="nothing")), view.reference)
        if member.is_voter:
            voters.append(member)
            faults += [fault] if fault else []
        elif not member.started:
            abandoned.append(member)
        elif fault:
            unhealthy_learners.append(fault)
    if not quorum.may_restart(len(voters) + 1, len(voters) - len(faults)):
        return Refuse(faults[0])
    if own is None:
        return Refuse(f"{view.endpoint} does not list {view.name} as a member")
    leads = view.reference.leader == own.id
    return Pass(own, leads, choose_successor(voters), tuple(abandoned), tuple(unhealthy_learners))


def choose_successor(voters: Sequence[Member]) -> Member | None:
    """The voter with the lowest number; None if there are no voters.

    Members restart in the order of their numbers, so this one was restarted already and will not
    have to transfer the leadership again.
    """
    return min(voters, key=_number, default=None)


def _number(member: Member) -> tuple[bool, int]:
    match = re.search(r"-(\d+)$", member.name)
    return (False, int(match[1])) if match else (True, 0)


def _cluster_fault(view: View) -> str:
    """What is wrong with the cluster as a whole; empty if nothing."""
    if view.members is None:
        return f"{view.endpoint} does not return its member list: {view.error}"
    if view.alarms is None:
        return f"the alarms cannot be read: {view.error}"
    raises_quota = view.quota is not None and 0 < view.quota < view.desired_quota
    if fault := alarm_fault(view.alarms, raises_quota=raises_quota):
        return fault
    if view.reference is None:
        return f"{view.endpoint} does not return its status: {view.error}"
    return "" if view.reference.leader else "there is no leader"


def alarm_fault(alarms: Sequence[Alarm], *, raises_quota: bool) -> str:
    """Why these alarms allow no restart; empty if they do."""
    for alarm in alarms:
        # A restart with a larger quota resolves NOSPACE, but the alarm stays raised until it is
        # disarmed.
        if alarm.kind == NOSPACE and not raises_quota:
            return NO_SPACE
        if alarm.kind != NOSPACE:
            return f"the alarm {alarm.kind} is raised; `etcdctl alarm list` shows the member"
    return ""


def _fault(seen: Seen, reference: MemberStatus) -> str:
    """Why another member is unhealthy; empty if it is healthy."""
    member, status = seen.member, seen.status
    if not member.started:
        return f"member {member.id} at {member.peer_url} never started"
    if status is None:
        # A learner cannot authenticate clients, so its status is unavailable while new token keys
        # are rolled out.
        if not member.is_voter and seen.token_refused and seen.ready:
            return ""
        return f"{member.name} at {member.client_url} does not answer: {seen.error}"
    fault = _difference(status, reference)
    if fault:
        return f"{member.name} {fault}"
    if member.is_voter and not seen.ready:
        return f"{member.name} is not ready"
    return ""


def _difference(status: MemberStatus, reference: MemberStatus) -> str:
    if status.cluster_id != reference.cluster_id:
        return "is in another cluster"
    if status.leader != reference.leader:
        return "follows another leader"
    # NOSPACE was checked before.
    errors = [error for error in status.errors if not _is_nospace(error)]
    if errors:
        return f"reports: {errors[0]}"
    lag = reference.applied - status.applied
    return f"is {lag} entries behind" if lag >= LAG else ""


def _is_nospace(error: str) -> bool:
    return re.fullmatch(r"memberID:\d* alarm:NOSPACE *", error) is not None


# ---- after the restart


def connection_fault(streams: Sequence[tuple[str, int | None]]) -> str:
    """Why the others are not connected to a restarted member; empty if they are.

    `streams` has the name of each other voter and its number of streams to the member, or None if
    it does not report them. A voter that is down is not this member's fault: the member is ready,
    so it is connected to a quorum.
    """
    for name, count in streams:
        if count == 0:
            return f"{name} has no connection to it"
    if streams and all(count is None for _, count in streams):
        return "no other voter reports whether it has a connection to it"
    return ""
