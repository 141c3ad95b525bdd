"""How an existing cluster admits an instance, and what prevents it."""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.etcd_api.quorum import may_remove, quorum
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.values.parsing import without_port

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.joining import Observed
    from etcd_component.etcd_api.members import Member

VOTER, LEARNER = "voter", "learner"


class Admission(Enum):
    """How an instance becomes a member."""

    REMOVE_FORMER = auto()
    """Remove the former member, whose data is lost, and add the instance again."""
    COMPLETE = auto()
    """The member was added earlier but has not started: complete the join."""
    ADD = auto()
    """Add the instance as a new member."""


def find_at_former_port(seen: Observed, members: Sequence[Member]) -> Member | None:
    """Return the entry of a rejoining instance that differs only in its peer port, or None.

    A wiped machine does not know which port it had before an unfinished change of that port.
    """
    host = without_port(seen.peer_url)
    named = (each for each in members if seen.rejoin_is_requested and each.name == seen.name)
    return next((each for each in named if without_port(each.peer_url) == host), None)


def decide_admission(seen: Observed, own: Member | None) -> Admission | RefuseVerdict:
    """Decide how the cluster admits the instance. `own` is its entry in the member list."""
    if own is not None and own.started:
        if seen.rejoin_is_requested:
            return Admission.REMOVE_FORMER
        return RefuseVerdict(
            Coded(
                "member-data-lost",
                "{name} has lost its data: {data} is empty, but it is member {id} of the cluster."
                " {etcd_repair} cannot restore it. If a disk is not mounted, mount it. A member is"
                " never removed automatically: set {etcd_rejoin} on this {host} to {number} and"
                " run `pulumi up` to remove it and join it again with the data of the others",
                name=seen.name,
                data=seen.data,
                id=f"{own.id:x}",
                number=seen.rejoin_done + 1,
            )
        )
    if own is not None:
        # A learner receives data before it announces itself, so it may have lost data although it
        # is listed as not started. Its member ID cannot be reused then, so remove the learner first
        # if a rejoin is requested.
        may_be_lost = own.is_learner and seen.rejoin_is_requested
        return Admission.REMOVE_FORMER if may_be_lost else Admission.COMPLETE
    # `etcd_repair` restores files, but must not add a member. So refuse a repair, unless the
    # instance has another reason to join: it is new, has `etcd_rejoin`, has left the cluster, or
    # was reset for a restore.
    is_wanted = seen.is_new or seen.rejoin or seen.has_left or seen.was_reset
    if seen.repair and not is_wanted:
        return RefuseVerdict(
            Coded(
                "repair-of-non-member",
                "{name} is not a member of cluster {cluster} (any more), and {data} has no data."
                " {etcd_repair} does not join members: set {etcd_rejoin} on this {host} to 1 and"
                " run `pulumi up` again. No changes were made",
                name=seen.name,
                cluster=seen.cluster,
                data=seen.data,
            )
        )
    return Admission.ADD


class RoleChange(Enum):
    """What becomes of the role of a running member."""

    PROMOTE = auto()
    NONE = auto()


def is_declared_corrupt(seen: Observed, own: Member | None) -> bool:
    """Return whether a person has set etcd_rejoin to say that this member's data is wrong."""
    was_member = own is not None or seen.has_copy or not seen.is_new
    return seen.rejoin_is_requested and was_member


def decide_role(name: str, role: str, *, wants_learner: bool) -> RoleChange | RefuseVerdict:
    """Decide whether to promote a running member. `role` is voter, learner or unknown.

    A voter that is declared as a learner is refused, because etcd cannot demote a member.
    """
    if not wants_learner:
        return RoleChange.NONE if role == VOTER else RoleChange.PROMOTE
    if role == VOTER:
        return RefuseVerdict(
            Coded(
                "voter-demotion",
                "{name} is a voter, and etcd cannot demote a voter to a learner; no changes were"
                " made. Delete {etcd_learner} from its {host}. To replace it by a learner, delete"
                " its {line}, run `pulumi up`, then add it with a new {etcd_seq}",
                name=name,
            )
        )
    return RoleChange.NONE


def abandoned_learners(members: Sequence[Member], peers: str) -> list[Member]:
    """Return the learners of failed joins: they never started and are not in the inventory.

    Such a learner keeps etcd from accepting another one. The result is empty if `peers` is empty.
    """
    return [
        member
        for member in members
        if member.is_learner and not member.started and is_unmanaged(member, peers)
    ]


def blocking_learners(others: Sequence[Member], peers: str, allowed: int) -> list[Member]:
    """Return the learners among the other members if etcd accepts no further one, else []."""
    abandoned = abandoned_learners(others, peers)
    learners = [each for each in others if each.is_learner and each not in abandoned]
    return learners if len(learners) >= allowed else []


def is_unmanaged(member: Member, peers: str) -> bool:
    """Return whether a member is missing from the declared `peers`; False if there are none."""
    return bool(peers) and not member.is_at(peer.url for peer in parse_peers(peers))


def describe_blocked_rejoin(name: str, learner: Member, peers: str) -> str:
    """Return the refusal message for a rejoin that a learner blocks."""
    if is_unmanaged(learner, peers):
        fix = Text(
            "That learner is unmanaged: run `etcdctl member remove {id}` on a healthy member",
            id=f"{learner.id:x}",
        )
    else:
        fix = Text(
            "On that learner's {host}, set {etcd_learner:false}, or {etcd_lost:true} if its machine"
            " is gone"
        )
    return Coded(
        "rejoin-beside-learner",
        "{name} cannot rejoin beside the learner {learner}, and was not removed: it must join as a"
        " learner, and etcd accepts no further one. {fix}. Then run `pulumi up` again",
        name=name,
        learner=learner.label,
        fix=fix,
    )


def count_joining_ahead(members: Sequence[Member], peers: str, own_url: str) -> int:
    """Count the declared `peers` that are not members yet and whose URL sorts before ours."""
    listed = {url for member in members for url in member.peer_urls}
    return sum(url < own_url for url in {peer.url for peer in parse_peers(peers)} - listed)


def initial_cluster(members: Sequence[Member], name: str, own_urls: Sequence[str]) -> str:
    """Return a joining member's `initial-cluster`, which etcd compares with the member list."""
    pairs = []
    for member in members:
        label = name if member.is_at(own_urls) else member.name or f"unstarted-{member.id}"
        pairs += [f"{label}={url}" for url in member.peer_urls]
    return ",".join(pairs)


def objection_to_removal(name: str, voters: int, healthy: int, absent: Sequence[str]) -> str:
    """Return why a member cannot be removed to join again, or "" if it can.

    The removal needs a quorum of all current voters, and this member does not count towards it.
    `healthy` is the number of the other healthy voters, and `absent` names the unhealthy ones.
    """
    if voters < 1:
        return Coded(
            "rejoin-without-member-list",
            "the member list of the others cannot be read; no changes were made",
        )
    if may_remove(voters, healthy):
        return ""
    if voters <= 2:  # noqa: PLR2004
        fix = f"A cluster of {voters} cannot lose a voter: restore a snapshot into a new cluster"
    else:
        fix = (
            "Start the other members and run `pulumi up` again; if none can be started, restore a"
            " snapshot into a new cluster"
        )
    unhealthy = f" (unhealthy: {' '.join(absent)})" if absent else ""
    return Coded(
        "rejoin-without-quorum",
        "{name} cannot be removed and rejoined: {quorum} of {voters} voters must be healthy"
        " without it, but {healthy} are{unhealthy}. {fix}. No changes were made",
        name=name,
        quorum=quorum(voters),
        voters=voters,
        healthy=healthy,
        unhealthy=unhealthy,
        fix=fix,
    )


def describe_unique_writes(
    own_cluster: str, their_cluster: str, highest: int, theirs: int, crash: str
) -> str:
    """Return why the data that is moved aside may hold writes that the others lack, or "".

    `highest` and `theirs` are raft indexes; the clusters are IDs, empty if unknown.
    """
    if own_cluster and own_cluster != their_cluster:
        return Coded(
            "kept-data-of-another-cluster",
            "it belongs to another cluster ({own_cluster}; the others are in {their_cluster})",
            own_cluster=own_cluster,
            their_cluster=their_cluster,
        )
    if highest > theirs:
        return Coded(
            "kept-data-ahead",
            "it has entries up to {highest}, the others only up to {theirs}",
            highest=highest,
            theirs=theirs,
        )
    if "conflict with committed" in crash:
        return Coded(
            "kept-data-conflicts",
            "its entries differ from those of the others, which may have been reset to an older"
            " copy",
        )
    return ""
