"""Whether a member may stop for a moment: the health of the others, and the table's ruling on it.

A restart needs all other voters. What brings back space needs only a quorum of them. Learners do
not count for the quorum, so they never block a restart, which may even fix them.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.etcd_api.members import NOSPACE, at_peer_url
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import (
    Operation,
    Trouble,
    quorum_troubles,
)
from etcd_component.shared.operations.verdict import Refuse
from etcd_component.shared.space import quota

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.etcd_api.members import Alarm, Member, MemberStatus

LAG = 1000
"""A member that is this many entries behind counts as unhealthy."""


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
    quota: int = 0
    """The quota of its process in bytes; 0 if unknown."""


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
    quota: int = 0
    """The quota of the member's process in bytes; 0 if unknown."""
    desired_quota: int = 0
    """The quota that it would restart with, in bytes."""
    has_full_disk: bool = False
    """Whether its etcd would find no room for its log at a start."""
    error: str = ""
    preferred: tuple[str, ...] = ()
    """The names of the voters in the leader's zone."""

    @property
    def raises_quota(self) -> bool:
        """Whether any member has yet to get a higher quota.

        This one may have it already and restart for another reason; the others wait behind it.
        """
        quotas = (self.quota, *(other.quota for other in self.others))
        return any(0 < each < self.desired_quota for each in quotas)

    @property
    def is_full(self) -> bool:
        """Whether NOSPACE is raised."""
        return any(alarm.kind == NOSPACE for alarm in self.alarms or ())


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
    absent_voters: tuple[str, ...] = ()
    """The problems of the voters without which a cure goes on."""
    candidates: tuple[Member, ...] = field(default=(), compare=False)
    """The other healthy voters in the leader's zone; if it has none, those of all zones."""


@dataclass(frozen=True)
class LacksVoter(Refuse):
    """A refusal for a voter that is away, which waiting may end. The reason is its fault."""

    ruling: table.Ruling


@dataclass(frozen=True)
class LacksSpace(Refuse):
    """A refusal for a full database or disk, which waiting does not end. It has the remedy."""


def decide(view: View, asked: Operation = Operation.RESTART) -> Pass | Refuse:
    """Whether the member may stop now, for a restart or a defragmentation.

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
            voters += [] if fault else [member]
            faults += [fault] if fault else []
        elif not member.started:
            abandoned.append(member)
        elif fault:
            unhealthy_learners.append(fault)
    if asked is Operation.RESTART and view.raises_quota:
        asked = Operation.RAISE_QUOTA
    count = len(voters) + len(faults) + (own is None or own.is_voter)
    troubles = quorum_troubles(count, count - len(faults))
    if (ruling := table.in_trouble(asked, troubles)).is_refused:
        return LacksVoter(faults[0], ruling)
    if own is None:
        return Refuse(f"{view.endpoint} does not list {view.name} as a member")
    if reason := _space_fault(view, view.reference.size, troubles, asked):
        return LacksSpace(reason)
    candidates = [voter for voter in voters if voter.name in view.preferred] or voters
    return Pass(
        own,
        leads=view.reference.leader == own.id,
        successor=choose_successor(candidates),
        abandoned=tuple(abandoned),
        unhealthy_learners=tuple(unhealthy_learners),
        absent_voters=tuple(faults),
        candidates=tuple(candidates),
    )


def _space_fault(view: View, size: int, troubles: frozenset[Trouble], asked: Operation) -> str:
    """Why NOSPACE, the disk or the new quota allows no restart, with the remedy; or empty."""
    if asked is not Operation.DEFRAG and (
        reason := quota.lowering_objection(view.name, size, view.quota, view.desired_quota)
    ):
        return reason
    if view.is_full:
        troubles |= {Trouble.NOSPACE_HISTORY}
    if view.has_full_disk:
        troubles |= {Trouble.DISK_FULL}
    ruling = table.in_trouble(asked, troubles)
    if not ruling.is_refused:
        return ""
    return ruling.named(ruling.reason + ": " + ruling.remedy)


def choose_successor(voters: Sequence[Member]) -> Member | None:
    """The voter with the lowest number; None if there are no voters.

    Members restart in the order of their numbers, so this one was restarted already and will not
    have to transfer the leadership again.
    """
    return min(voters, key=_number, default=None)


def choose_healthy(seen: Sequence[Seen], leader: MemberStatus) -> Member | Refuse:
    """The successor among these members, or why none of them can take over from the leader."""
    faults = {each.member: _fault(each, leader) for each in seen if each.member.is_voter}
    healthy = [member for member, fault in faults.items() if not fault]
    reason = "; ".join(faults.values()) or "the cluster lists no voter in that zone"
    return choose_successor(healthy) or Refuse(reason)


def _number(member: Member) -> tuple[bool, int]:
    match = re.search(r"-(\d+)$", member.name)
    return (False, int(match[1])) if match else (True, 0)


def _cluster_fault(view: View) -> str:
    """What is wrong with the cluster as a whole; empty if nothing."""
    if view.members is None:
        return f"{view.endpoint} does not return its member list: {view.error}"
    if view.alarms is None:
        return f"the alarms cannot be read: {view.error}"
    if fault := alarm_fault(view.alarms):
        return fault
    if view.reference is None:
        return f"{view.endpoint} does not return its status: {view.error}"
    return "" if view.reference.leader else "there is no leader"


def alarm_fault(alarms: Sequence[Alarm]) -> str:
    """Why an alarm other than NOSPACE lets no member stop; empty if there is none."""
    for alarm in alarms:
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
    # NOSPACE concerns the whole cluster.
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
