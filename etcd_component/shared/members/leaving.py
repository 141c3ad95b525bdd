"""Whether a member may leave, and whether a lost member may be removed."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.etcd_api import quorum
from etcd_component.shared.machine.service import ALONE
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.verdict import Proceed, RefuseVerdict

if TYPE_CHECKING:
    from collections.abc import Sequence


@dataclass(frozen=True)
class LeaveObservation:
    """What a leaving member knows about the others."""

    name: str
    voters: tuple[str, ...]
    """Client URLs of the other started voters, from the first member list that was available."""
    learners_only: bool
    """Whether the member answers and all other members are learners."""
    peers: tuple[str, ...]
    """One line for each known member with its current state."""
    has_joined: bool
    answers: bool
    """Whether the leaving member's own peer port returned the member list."""
    peers_noted: bool
    """Whether `peers_file`, the node's list of the other members, exists."""
    peers_file: str
    unit: str


class WayOfLeaving(Enum):
    """How an instance leaves."""

    THROUGH_VOTERS = auto()
    """The other voters remove the instance's member from the cluster; then the instance stops."""
    NEVER_JOINED = auto()
    """No cluster lists it, so it only stops."""


def how_to_leave(seen: LeaveObservation) -> WayOfLeaving | RefuseVerdict:
    """Return how the instance leaves, or why it cannot."""
    if seen.voters:
        return WayOfLeaving.THROUGH_VOTERS
    if seen.learners_only:
        return RefuseVerdict(
            codes.Coded(
                "leave-of-only-voter",
                "{name} cannot leave: it is the only voter. Nothing was removed",
                name=seen.name,
            )
        )
    if seen.peers:
        lines = "\n".join(seen.peers)
        return RefuseVerdict(
            codes.Coded(
                "leave-without-peers",
                "{name} cannot leave: no other member answers, and only another member can remove"
                " it. Nothing was removed:\n{lines}\n  Start the other members and run this again."
                " To remove the whole cluster, run {pulumi:destroy}",
                name=seen.name,
                lines=lines,
            )
        )
    if seen.has_joined and not seen.answers and not seen.peers_noted:
        return RefuseVerdict(
            codes.Coded(
                "leave-without-peer-list",
                "{name} cannot leave: it does not answer, and {peers_file}, the list of the other"
                " members, is missing. Nothing was removed. Start it (`systemctl restart {alone}"
                " {unit}`) and run this again",
                name=seen.name,
                peers_file=seen.peers_file,
                alone=ALONE,
                unit=seen.unit,
            )
        )
    if seen.has_joined:
        return RefuseVerdict(
            codes.Coded(
                "leave-of-only-member",
                "{name} cannot leave: it is the only member, and removing it would end the"
                " cluster. Nothing was removed. Omit it from --target and --replace; to remove the"
                " whole cluster, run {pulumi:destroy}",
                name=seen.name,
            )
        )
    return WayOfLeaving.NEVER_JOINED


def decide_leave(own: ObservedMember, others: Sequence[ObservedMember]) -> Proceed | RefuseVerdict:
    """Decide whether a member may leave, given the others' health. A refusal may be temporary."""
    if not own.is_voter:
        return Proceed()
    remaining = [other for other in others if other.is_voter]
    healthy = sum(other.healthy for other in remaining)
    if not remaining:
        return RefuseVerdict(
            codes.Coded("leave-before-promotion", "it is the only voter; promote a learner first")
        )
    if quorum.may_leave(len(remaining) + 1, healthy):
        return Proceed()
    unhealthy = [_describe(other) for other in remaining if not other.healthy]
    return RefuseVerdict(
        codes.Coded(
            "leave-breaks-quorum",
            "{quorum} of the {remaining} remaining voters must be healthy, but only {healthy} are"
            " (unhealthy: {unhealthy}); start them first",
            quorum=quorum.quorum(len(remaining)),
            remaining=len(remaining),
            healthy=healthy,
            unhealthy=" ".join(unhealthy),
        )
    )


def decide_remove_lost(
    lost: ObservedMember, others: Sequence[ObservedMember]
) -> Proceed | RefuseVerdict:
    """Decide whether a member whose machine is lost may be removed, given the others' health.

    The removal needs a quorum of all current voters, including the lost one.
    """
    voters = [other for other in others if other.is_voter]
    healthy = sum(voter.healthy for voter in voters)
    count = len(voters) + (1 if lost.is_voter else 0)
    if quorum.may_remove(count, healthy):
        return Proceed()
    return RefuseVerdict(
        codes.Coded(
            "removal-without-quorum",
            "{quorum} of {voters} voters must be healthy, but only {healthy} are",
            quorum=quorum.quorum(count),
            voters=count,
            healthy=healthy,
        )
    )


def _describe(member: ObservedMember) -> str:
    return f"{member.id:x} (never started)" if member.never_started else member.name
