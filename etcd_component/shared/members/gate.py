"""The health gate, which checks by the rules of `operations.table` whether a member may stop.

A restart needs all other voters. A recovery that ends NOSPACE, such as raising the quota, needs
only a quorum of them. Learners do not count for the quorum, so they never block a restart, which
may even fix them. A learner's own restart costs no vote, so a quorum is enough for it.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_component.advice import codes, text
from etcd_component.etcd_api.members import NOSPACE
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import (
    Operation,
    Trouble,
    quorum_troubles,
)
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.space import quota

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.etcd_api.members import Alarm, Member

LAG = 1000
"""A member that is at least this many Raft entries behind counts as unhealthy."""


@dataclass(frozen=True)
class View:
    """The cluster as it was observed for one member's restart. Unknown values are None."""

    name: str
    """The name of the member to restart."""
    reference: ObservedMember
    """The member that was asked about the cluster, usually the one to restart.

    If `others` or `alarms` is None, this member's `error` says why.
    """
    own: ObservedMember | None = None
    """The member to restart; None if it is not in the cluster."""
    others: tuple[ObservedMember, ...] | None = None
    """All other members, including those that were not queried."""
    alarms: tuple[Alarm, ...] | None = None
    desired_quota: int = 0
    """The quota that the member would restart with, in bytes."""
    has_full_disk: bool = False
    """Whether the member's etcd would find no free space for its log at a start."""
    preferred: tuple[str, ...] = ()
    """The names of the voters in `etcd_leader_zone`, which are preferred as the next leader."""

    @property
    def members(self) -> list[ObservedMember]:
        """All members, as far as they are known."""
        return [each for each in (self.own, *(self.others or ())) if each]

    @property
    def listed(self) -> list[Member]:
        """The members' entries in the member list."""
        return [each.listed for each in self.members if each.listed]

    @property
    def is_learner(self) -> bool:
        """Whether the member to restart is known to have no vote."""
        return self.own is not None and not self.own.is_voter

    @property
    def raises_quota(self) -> bool:
        """Whether any member has yet to get a higher quota.

        The member to restart may have the new quota already, and restart for another reason. Its
        restart still counts as raising the quota, because the other members wait for it.
        """
        return any(0 < each.quota < self.desired_quota for each in self.members)

    @property
    def is_full(self) -> bool:
        """Whether NOSPACE is raised."""
        return any(alarm.kind == NOSPACE for alarm in self.alarms or ())

    @property
    def is_cure(self) -> bool:
        """Whether the restart is a recovery, because a higher quota brings writes back."""
        return self.raises_quota and self.is_full


@dataclass(frozen=True)
class Pass:
    """The verdict that the member may stop, with what its node must do or report first."""

    own: Member
    leads: bool
    """Whether the member is the leader, and so must transfer the leadership before it stops."""
    successor: Member | None
    """The voter that takes over the leadership; None if there is no other healthy voter."""
    abandoned: tuple[Member, ...] = ()
    """Learners that never started, which the node should remove."""
    unhealthy_learners: tuple[str, ...] = ()
    """The problems of other learners."""
    absent_voters: tuple[str, ...] = ()
    """The problems of the other voters that are unhealthy.

    Only a recovery, such as raising the quota, may go on despite such voters.
    """
    healthy_voters: tuple[Member, ...] = field(default=(), compare=False)
    """The other voters that have no problem."""
    candidates: tuple[Member, ...] = field(default=(), compare=False)
    """The voters that may take over the leadership.

    They are the other healthy voters in `etcd_leader_zone`, or all other healthy voters if that
    zone is not set or has none.
    """


@dataclass(frozen=True)
class LacksVoter(RefuseVerdict):
    """A refusal because another voter is down or unhealthy, so that waiting may help.

    `reason` is that voter's fault.
    """

    decision: table.OperationDecision


@dataclass(frozen=True)
class LacksSpace(RefuseVerdict):
    """A refusal because the database or the disk is full, so that waiting does not help.

    `reason` includes the remedy.
    """


def find_refusal(view: View, asked: Operation = Operation.RESTART) -> RefuseVerdict | None:
    """Return why the member may not stop now for a restart or defragmentation; None if it may."""
    if fault := _cluster_fault(view):
        return RefuseVerdict(fault)
    if asked is Operation.RESTART and view.raises_quota:
        asked = Operation.RAISE_QUOTA
    voters = [other for other in view.others or () if other.is_voter]
    faults = _faults(voters, view.reference)
    count = len(voters) + (not view.is_learner)
    troubles = quorum_troubles(count, count - len(faults))
    if view.is_learner and asked is not Operation.DEFRAG and Trouble.NO_QUORUM not in troubles:
        troubles = frozenset()
    if (decision := table.decide_in_trouble(asked, troubles)).is_refused:
        return LacksVoter(faults[0], decision)
    if view.own is None:
        return RefuseVerdict(
            codes.Coded(
                "not-in-member-list",
                "{address} does not list {name} as a member",
                address=view.reference.address,
                name=view.name,
            )
        )
    reason = _space_fault(view, view.own, troubles, asked)
    return LacksSpace(reason) if reason else None


def decide(view: View, asked: Operation = Operation.RESTART) -> Pass | RefuseVerdict:
    """Return the refusal of `find_refusal`, or else a `Pass` that lets the member stop.

    All declared members have joined before the first rolling restart begins, so a learner that
    never started is left from a failed join. `Pass.abandoned` lists such learners for removal:
    nothing else would remove them, and etcd accepts no other learner while one exists.
    """
    if refused := find_refusal(view, asked):
        return refused
    assert view.own is not None
    assert view.own.listed is not None
    voters = [other for other in view.others or () if other.is_voter]
    learners = [other for other in view.others or () if not other.is_voter]
    started = [each for each in learners if not each.never_started]
    healthy = _select_healthy(voters, view.reference)
    candidates = [voter for voter in healthy if voter.name in view.preferred] or healthy
    return Pass(
        view.own.listed,
        leads=view.reference.leader_id == view.own.id,
        successor=choose_successor(candidates),
        abandoned=tuple(each.listed for each in learners if each.listed and each.never_started),
        unhealthy_learners=_faults(started, view.reference),
        absent_voters=() if view.is_learner else _faults(voters, view.reference),
        healthy_voters=tuple(healthy),
        candidates=tuple(candidates),
    )


def _space_fault(
    view: View, own: ObservedMember, troubles: frozenset[Trouble], asked: Operation
) -> str:
    """Return why NOSPACE, a full disk or the new quota forbids the stop, with the fix; else ""."""
    if asked is not Operation.DEFRAG and (
        reason := quota.lowering_objection(
            view.name, view.reference.size, own.quota, view.desired_quota
        )
    ):
        return reason
    if view.is_full:
        troubles |= {Trouble.NOSPACE_HISTORY}
    if view.has_full_disk:
        troubles |= {Trouble.DISK_FULL}
    decision = table.decide_in_trouble(asked, troubles)
    if not decision.is_refused:
        return ""
    return decision.append_rule(decision.reason + ": " + decision.remedy)


def choose_successor(voters: Sequence[Member]) -> Member | None:
    """Return the next leader: the voter whose name ends in the lowest number; None without any.

    Members restart in the order of their numbers, so that voter has usually restarted already, and
    will not have to transfer the leadership again.
    """
    return min(voters, key=_number, default=None)


def choose_healthy(
    members: Sequence[ObservedMember], leader: ObservedMember
) -> Member | RefuseVerdict:
    """Return the next leader among `members`, or why none of them can take over."""
    voters = [each for each in members if each.is_voter]
    reason = text.join("; ", _faults(voters, leader)) or codes.Coded(
        "no-voter-in-zone", "the cluster lists no voter in that zone"
    )
    return choose_successor(_select_healthy(voters, leader)) or RefuseVerdict(reason)


def _number(member: Member) -> tuple[bool, int]:
    match = re.search(r"-(\d+)$", member.name)
    return (False, int(match[1])) if match else (True, 0)


def _cluster_fault(view: View) -> str:
    """Return what is wrong with the cluster as a whole, or ""."""
    reference = view.reference
    if view.others is None:
        return codes.Coded(
            "member-list-unavailable",
            "{address} does not return its member list: {error}",
            address=reference.address,
            error=reference.error,
        )
    if view.alarms is None:
        return codes.Coded(
            "alarms-unavailable", "the alarms cannot be read: {error}", error=reference.error
        )
    if fault := alarm_fault(view.alarms):
        return fault
    if reference.error:
        return codes.Coded(
            "status-unavailable",
            "{address} does not return its status: {error}",
            address=reference.address,
            error=reference.error,
        )
    return "" if reference.has_leader else codes.Coded("no-leader", "there is no leader")


def alarm_fault(alarms: Sequence[Alarm]) -> str:
    """Describe the first alarm other than NOSPACE, or return "" if there is none.

    No member may stop during such an alarm.
    """
    for alarm in alarms:
        if alarm.kind != NOSPACE:
            return describe_alarm(alarm.kind)
    return ""


def describe_alarm(kind: str) -> str:
    """Return the fault of a cluster that has raised an alarm of this kind."""
    return codes.Coded(
        "alarm-raised",
        "the alarm {kind} is raised; `etcdctl alarm list` shows the member",
        kind=kind,
    )


def _select_healthy(members: Sequence[ObservedMember], reference: ObservedMember) -> list[Member]:
    return [each.listed for each in members if each.listed and not _fault(each, reference)]


def _faults(members: Sequence[ObservedMember], reference: ObservedMember) -> tuple[str, ...]:
    return tuple(fault for each in members if (fault := _fault(each, reference)))


def _fault(member: ObservedMember, reference: ObservedMember) -> str:
    """Return why another member is unhealthy, or "" if it is healthy."""
    if member.listed and member.never_started:
        return codes.Coded(
            "member-never-started",
            "member {id} at {url} never started",
            id=f"{member.id:x}",
            url=member.listed.peer_url,
        )
    if member.error:
        # A learner cannot log clients in, so it rejects our token while new token keys are rolled
        # out. Trust its health check then, although its status is unavailable.
        if not member.is_voter and member.token_refused and member.healthy:
            return ""
        return codes.Coded(
            "member-unreachable",
            "{name} at {address} does not answer: {error}",
            name=member.name,
            address=member.address,
            error=member.error,
        )
    if fault := _find_deviation(member, reference):
        return fault
    if member.is_voter and not member.healthy:
        return codes.Coded("member-not-ready", "{name} is not ready", name=member.name)
    return ""


def _find_deviation(member: ObservedMember, reference: ObservedMember) -> str:
    # Compare the cluster IDs only if both are known. A node learns the cluster ID of each member
    # that answers, but a preview learns it only from the nodes that it has inspected.
    if member.cluster_id and reference.cluster_id and member.cluster_id != reference.cluster_id:
        return codes.Coded(
            "member-in-another-cluster", "{name} is in another cluster", name=member.name
        )
    if (member.has_leader, member.leader_id) != (reference.has_leader, reference.leader_id):
        return codes.Coded(
            "member-follows-another-leader", "{name} follows another leader", name=member.name
        )
    # Ignore NOSPACE, which concerns the whole cluster and is not this member's fault.
    errors = [error for error in member.complaints if not _is_nospace(error)]
    if errors:
        return codes.Coded(
            "member-reports-error", "{name} reports: {error}", name=member.name, error=errors[0]
        )
    lag = reference.applied - member.applied
    if lag < LAG:
        return ""
    return codes.Coded("member-lags", "{name} is {lag} entries behind", name=member.name, lag=lag)


def _is_nospace(error: str) -> bool:
    return re.fullmatch(r"memberID:\d* alarm:NOSPACE *", error) is not None


# ---- after the restart


def connection_fault(streams: Sequence[tuple[str, int | None]]) -> str:
    """Return why the other voters are not connected to a restarted member, or "" if they are.

    `streams` has the name of each other voter and its number of streams to the member, or None if
    it does not report them. A voter that is down is not this member's fault: the member is ready,
    so it is connected to a quorum.
    """
    for name, count in streams:
        if count == 0:
            return codes.Coded("peer-not-connected", "{name} has no connection to it", name=name)
    if streams and all(count is None for _, count in streams):
        return codes.Coded(
            "peer-connections-unknown", "no other voter reports whether it has a connection to it"
        )
    return ""
