"""Deciding whether an instance bootstraps, joins, rejoins, starts again, waits, or is refused.

The founders are the voters that were declared when the cluster was created; only they may bootstrap
it. A user requests a rejoin by raising the counter `etcd_rejoin`: a member that cannot run with its
data then moves it aside, and joins again with the data of the others.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING, Union

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import either
from etcd_component.agent.decide.peer_reports import NOT_RUNNING
from etcd_component.etcd_api.quorum import quorum
from etcd_component.shared.machine.paths import FINAL_SNAPSHOTS
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.operations.verdict import RefuseVerdict

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_component.agent.decide.peer_reports import PeerReport, PeerReports
    from etcd_component.shared.members.peer import Peer


@dataclass(frozen=True)
class Observed:
    """What was observed about an instance that starts or joins."""

    name: str
    cluster: str
    data: str
    """The data directory."""
    peer_url: str
    # On disk.
    holds_member: bool = False
    """The data directory contains a member's WAL."""
    has_membership: bool = False
    """Whether the membership file exists. It says how to join, or that the member has joined."""
    has_joined: bool = False
    """Whether the instance has been a member of its cluster."""
    has_left: bool = False
    has_begun: bool = False
    """etcd has written data here before."""
    is_blank: bool = False
    """Whether etcd started as a founder, and ended before its WAL had the list of voters."""
    was_joining: bool = False
    """Whether the instance was joining an existing cluster and has not finished."""
    owns_data: bool = False
    """The owner file in the data directory names this instance."""
    rejoin_done: int = 0
    """The value of `etcd_rejoin` at the instance's last completed rejoin."""
    was_reset: bool = False
    """Whether a restore moved the instance's data aside, so that it must join as a new member."""
    restore_is_open: bool = False
    """The stack has requested a restore that this member has neither finished nor given up."""
    was_switching: bool = False
    """Whether an unfinished restore has begun to switch to the restored data on this node.

    The former data may then have been moved aside.
    """
    has_copy: bool = False
    """The data was already moved aside for the current value of etcd_rejoin."""
    # On the command line.
    founders: str = ""
    """The founders, as comma-separated `name=peer-url` pairs."""
    is_new: bool = False
    """Whether the instance is new to the stack.

    If so, its counters, such as `rejoin`, are inherited values that nobody has raised for this
    instance.
    """
    names_peers: bool = False
    rejoin: int = 0
    repair: int = 0
    # On the network.
    knows_peers: bool = False
    """Whether peers are known, from the command line or from the instance's last membership."""
    reports: PeerReports | None = None
    """The state of the peers; None if not queried yet."""
    split: str = ""
    """The refusal message if the peers run as several clusters (a split brain); else empty."""
    may_wait: bool = True
    """Whether time is left to wait for a peer in a formed cluster."""
    began_with_others: bool = False
    """Whether etcd started with other founders than are declared now, and has not joined."""
    objection: str | None = None
    """Why a cluster may depend on the instance's earlier start with a different list of founders.

    Empty if no cluster does; None if that was not checked yet.
    """
    verdict: str | None = None
    """Why the member cannot run with its data; empty if it can, None if that was not tried yet."""

    @property
    def rejoin_is_requested(self) -> bool:
        """Whether etcd_rejoin was raised since the last rejoin."""
        return self.rejoin > self.rejoin_done

    @property
    def is_founder(self) -> bool:
        """Whether the instance is one of the founders."""
        return f"{self.name}={self.peer_url}" in self.founders.split(",")


class JoinStep(Enum):
    """The decisions that have no arguments."""

    ASK_PEERS = auto()
    """Query the peers, then decide again."""
    WAIT = auto()
    """Query the peers again in a moment."""
    TRY_DATA = auto()
    """Test whether the member can run with its data."""
    ASK_FOUNDERS = auto()
    """Check whether the founders of the instance's earlier start have formed a cluster."""
    DISCARD_ATTEMPT = auto()
    """Clean up the earlier, failed bootstrap, on which no cluster depends."""
    DISCARD_BLANK = auto()
    """Discard a WAL that lacks the list of voters, and begin again.

    With such a WAL, etcd would never call an election.
    """
    GIVE_UP_RESTORE = auto()
    """Abandon an unfinished restore, and continue with the former data.

    A restore that the stack still wanted would have run earlier in this update.
    """
    BOOTSTRAP = auto()
    """Form the cluster with the other founders."""


@dataclass(frozen=True)
class SetAside:
    """Move the data aside and join without it, for this reason."""

    cause: str


@dataclass(frozen=True)
class Resume:
    """Start the member with its data."""

    restore_membership: bool = False
    """The membership file is lost and must be written again."""


@dataclass(frozen=True)
class Join:
    """Become a member of the cluster that a peer is in."""

    peer: Peer


JoinDecision = Union[RefuseVerdict, JoinStep, SetAside, Resume, Join]


def decide(seen: Observed) -> JoinDecision:
    """Decide what an instance must do to become a running member."""
    if seen.holds_member and not seen.has_left:
        return JoinStep.DISCARD_BLANK if seen.is_blank else _decide_with_data(seen)
    # A restore was interrupted while it replaced the data, so give it up, which brings the former
    # data back. Do not do so once a rejoin has deliberately moved that data aside.
    if seen.was_switching and not (seen.rejoin_is_requested and seen.has_copy):
        return JoinStep.GIVE_UP_RESTORE
    if seen.reports is None:
        return JoinStep.ASK_PEERS
    if seen.split:
        # If this member's data was moved aside for a rejoin, wait for the split brain to end
        # instead of refusing. The other members of its former side may be about to stop for their
        # own rejoins.
        return JoinStep.WAIT if seen.has_copy and seen.may_wait else RefuseVerdict(seen.split)
    if seen.reports.formed:
        return Join(seen.reports.formed[0])
    # Wait for a cluster to form: if this instance was declared together with the founders, they may
    # be starting just now.
    if not _may_bootstrap(seen) and seen.may_wait:
        return JoinStep.WAIT
    reason = _objection_to_bootstrap(seen, seen.reports)
    return RefuseVerdict(reason) if reason else JoinStep.BOOTSTRAP


def _may_bootstrap(seen: Observed) -> bool:
    """Return whether the instance is a founder, and nothing shows that the cluster exists."""
    knows_of_one = seen.has_joined or seen.has_left or seen.has_begun or seen.was_joining
    return seen.is_founder and not knows_of_one


def _decide_with_data(seen: Observed) -> JoinDecision:
    if seen.began_with_others and seen.objection is None:
        return JoinStep.ASK_FOUNDERS
    if seen.began_with_others and not seen.objection:
        return JoinStep.DISCARD_ATTEMPT
    is_known = seen.has_membership or seen.owns_data
    if seen.rejoin_is_requested and not seen.has_copy and is_known:
        if seen.verdict is None:
            return JoinStep.TRY_DATA
        if seen.verdict:
            return SetAside(seen.verdict)
    if not is_known:
        return RefuseVerdict(
            Coded(
                "unmanaged-member-data",
                "{data} contains a member that etcd-node did not create; move its data away, or"
                " set {etcd_data} to another directory",
                data=seen.data,
            )
        )
    if seen.restore_is_open:
        return JoinStep.GIVE_UP_RESTORE
    return Resume(restore_membership=not seen.has_membership)


def _objection_to_bootstrap(seen: Observed, reports: PeerReports) -> str:
    """Return why this instance must not bootstrap the cluster, or "" if it may."""
    if not _may_bootstrap(seen):
        return _explain_no_bootstrap(seen, _lines([*reports.unreachable, *reports.idle]))
    if reports.unreachable:
        return Coded(
            "bootstrap-peers-unreachable",
            "{name} cannot bootstrap the cluster while these members do not answer, because that"
            " could create a second cluster:{peers}\n  Start these machines or open their peer"
            " port to the other members, and run `pulumi up` again",
            name=seen.name,
            peers=_lines(reports.unreachable),
        )
    founders = parse_peers(seen.founders)
    asked = {seen.peer_url, *(report.peer.url for report in reports.all)}
    unasked = [founder for founder in founders if founder.url not in asked]
    if unasked:
        return Coded(
            "founder-not-checked",
            "{name} cannot bootstrap the cluster: {founder} at {url} is a founder too, but was not"
            " checked. No changes were made. Run `pulumi up` again",
            name=seen.name,
            founder=unasked[0].name,
            url=unasked[0].url,
        )
    if len(founders) != len(seen.founders.split(",")):
        return Coded(
            "founders-unreadable",
            "the list of founders cannot be read. No changes were made. Run `pulumi up` again",
        )
    return ""


def _explain_no_bootstrap(seen: Observed, lines: str) -> str:
    """Return why this instance must never bootstrap. `lines` are the states of its peers."""
    if seen.has_left:
        return Coded(
            "bootstrap-after-leaving",
            "{name} has left cluster {cluster}, and no other member answers:{lines}\n  It must not"
            " bootstrap the cluster again. Start the other members and run `pulumi up` again; if"
            " there are none, delete its {line} from the {inventory}, run `pulumi up`, and add it"
            " again",
            name=seen.name,
            cluster=seen.cluster,
            lines=lines or _lines(["  - it was the last member"]),
        )
    if seen.has_joined:
        lost = (
            f"{seen.name} has lost its data: {seen.data} is empty, but it was a member before. It"
            " must not bootstrap the cluster again"
        )
        if not lines:
            return Coded(
                "only-member-data-lost",
                "{lost}, and it was the only member. Restore a backup with {etcd_restore}",
                lost=lost,
            )
        return Coded(
            "data-lost-without-peers",
            "{lost}, and no other member answers:{lines}\n  Start the other members and run"
            " `pulumi up` again",
            lost=lost,
            lines=lines,
        )
    is_wiped = not (seen.founders or seen.names_peers or seen.knows_peers)
    # An update names the other members for a rejoin, so there are none.
    if is_wiped and seen.rejoin_is_requested:
        return Coded(
            "only-member-wiped",
            "{name} has no data in {data}, and there is no other member to rejoin. If the data disk"
            " is not mounted, mount it. Otherwise set {etcd_restore} to a backup, or after a"
            " destroy to a copy of the final snapshot in {final}; `etcd-cluster status` prints the"
            " steps",
            name=seen.name,
            data=seen.data,
            final=str(FINAL_SNAPSHOTS),
        )
    if is_wiped:
        return Coded(
            "machine-wiped",
            "{name} has no data in {data}, and this machine has no record of the other members: it"
            " was wiped or replaced, so it must not bootstrap a second cluster. If the data disk"
            " is not mounted, mount it. Otherwise set {etcd_rejoin} on this {host} to {number} and"
            " run `pulumi up` to remove the former member and join this one with the data of the"
            " others; `etcd-cluster status` prints the {edit} to add, or the restore that the only"
            " member needs instead",
            edit=either("line", "argument"),
            name=seen.name,
            data=seen.data,
            number=seen.rejoin + 1,
        )
    if not seen.is_founder:
        return Coded(
            "not-a-founder",
            "{name} is not one of the founders of cluster {cluster}, so it must not bootstrap a"
            " second cluster, and no running cluster was found:{lines}\n  Start the members and"
            " run `pulumi up` again",
            name=seen.name,
            cluster=seen.cluster,
            lines=lines or _lines(["  - no peer is known"]),
        )
    if seen.was_joining:
        return Coded(
            "join-without-peers",
            "{name} was joining cluster {cluster}, but no member answers:{lines}\n  It must not"
            " bootstrap a second cluster. Start the members and run `pulumi up` again",
            name=seen.name,
            cluster=seen.cluster,
            lines=lines,
        )
    return Coded(
        "founder-data-lost",
        "{name} has lost its data: {data} is empty, but it started as a founder before and may"
        " have voted. No other founder is in a running cluster:{lines}\n  Start the others"
        " (`pulumi up --continue-on-error`), and it joins them. If none of them has ever started,"
        " delete /etc/etcd/{cluster}/identity on this machine and run `pulumi up` again",
        name=seen.name,
        data=seen.data,
        lines=lines or _lines(["  - it is the only founder"]),
        cluster=seen.cluster,
    )


def pending_founders(founders: str, reports: PeerReports) -> tuple[str, ...]:
    """Return the names of the founders that have not started, if nothing else is missing.

    The result is empty if a cluster is formed or a founder is unreachable. The run then waits for
    something else, or reports an error.
    """
    if reports.formed or reports.unreachable:
        return ()
    urls = {peer.url for peer in parse_peers(founders)}
    not_running = (report.peer for report in reports.all if report.state.kind == NOT_RUNNING)
    return tuple(peer.name for peer in not_running if peer.url in urls)


def describe_possible_membership(
    formed: Sequence[Peer], unreachable: Sequence[Peer], voters: int, *, runs: bool
) -> str:
    """Return why a cluster may depend on an instance that has started, or "" if none does.

    `voters` is the number of founders it started with, itself included. `formed` are the founders
    in a formed cluster, and `unreachable` are those that do not answer. If `unreachable` could be a
    quorum, they may have formed the cluster; this instance counts as one of them unless it `runs`
    and is still waiting.
    """
    if not voters:
        return Coded("former-founders-unknown", "the founders that it started with are unknown")
    if formed:
        return Coded(
            "former-founder-formed",
            "{name} at {url} is in a formed cluster",
            name=formed[0].name,
            url=formed[0].url,
        )
    if unreachable and len(unreachable) + (not runs) >= quorum(voters):
        addresses = ", ".join(f"{peer.name} at {peer.url}" for peer in unreachable)
        return Coded(
            "former-founders-unreachable",
            "the founders that it started with do not answer: {addresses}",
            addresses=addresses,
        )
    return ""


def _lines(reports: Sequence[PeerReport | str]) -> str:
    return "".join(f"\n{report}" for report in reports)
