"""Whether the members are one cluster, or sides of a split brain that may each have writes.

A snapshot that is restored by hand gives its side another cluster ID. `force-new-cluster` keeps all
IDs, so only the member lists show that split: they allow two quorums that have no voter in common.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.advice import codes
from etcd_component.etcd_api.members import find_by_peer_url
from etcd_component.etcd_api.quorum import quorum

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from etcd_component.etcd_api.members import Member


@dataclass(frozen=True)
class Account:
    """One member's view of its cluster, from the member's own answer or from its data."""

    name: str
    peer_url: str
    cluster_id: int = 0
    """0 if unknown."""
    members: tuple[Member, ...] = ()
    """Empty if unknown."""
    runs: bool = True

    def entry_in(self, members: Sequence[Member]) -> Member | None:
        """Return this member's entry in a member list, found by peer URL or else by name.

        A restore by hand may have given the member any peer URL.
        """
        named = (each for each in members if each.name == self.name)
        return find_by_peer_url(members, [self.peer_url]) or next(named, None)

    @property
    def id(self) -> int:
        """Its member ID; 0 if it does not list itself, as after its removal or early in a join."""
        entry = self.entry_in(self.members)
        return entry.id if entry else 0


@dataclass(frozen=True)
class Side:
    """Members that share one history of writes."""

    accounts: tuple[Account, ...]

    @property
    def names(self) -> list[str]:
        """The names of all its members."""
        return [each.name for each in self.accounts]

    @property
    def running(self) -> list[str]:
        """The names of the members that answer."""
        return [each.name for each in self.accounts if each.runs]

    @property
    def cluster_id(self) -> int:
        """The side's cluster ID; 0 if unknown."""
        return max(each.cluster_id for each in self.accounts)

    @property
    def members(self) -> tuple[Member, ...]:
        """Its member list, from a running member if possible; empty if unknown."""
        return max(self.accounts, key=lambda each: (bool(each.members), each.runs)).members

    @property
    def voters(self) -> set[int]:
        """The IDs of the voters in its member list."""
        return {each.id for each in self.members if each.is_voter}


def find(accounts: Sequence[Account]) -> tuple[Side, ...]:
    """Return the sides of a split brain, or none if the accounts show no split.

    A member that is only behind, or was removed, is not a side: it has no quorum without the
    others.
    """
    groups = _group_accounts(accounts)
    return tuple(
        side
        for side in groups
        if any(_are_rivals(side, other, accounts) for other in groups if other is not side)
    )


def _group_accounts(accounts: Sequence[Account]) -> list[Side]:
    """Group the accounts of members that agree on their cluster.

    An account without a member ID is skipped, unless it shows a cluster ID that the accounts with
    member IDs do not show.
    """
    known = {0, *(each.cluster_id for each in accounts if each.id)}
    groups: list[list[Account]] = []
    for new in (each for each in accounts if each.id or each.cluster_id not in known):
        linked = [group for group in groups if any(_agree(new, each) for each in group)]
        groups = [group for group in groups if group not in linked]
        groups.append([*(each for group in linked for each in group), new])
    found = (Side(tuple(sorted(group, key=lambda each: each.name))) for group in groups)
    return sorted(found, key=lambda side: side.names)


def _agree(one: Account, other: Account) -> bool:
    if not (one.id and other.id):
        return one.cluster_id == other.cluster_id
    is_mutual = one.id != other.id and _lists(one, other) and _lists(other, one)
    return is_mutual and not _differ(one.cluster_id, other.cluster_id)


def _lists(one: Account, other: Account) -> bool:
    return any(each.id == other.id for each in one.members)


def _differ(one: int, other: int) -> bool:
    return 0 != one != other != 0


def _are_rivals(one: Side, other: Side, accounts: Sequence[Account]) -> bool:
    if _differ(one.cluster_id, other.cluster_id):
        return True
    # Restores with etcdutl's defaults give each machine a cluster of one member, all with the same
    # IDs. Such sides are rivals although their IDs match.
    if all(side.voters == {side.accounts[0].id} for side in (one, other)):
        return True
    first, second = (_possible_votes(side, accounts) for side in (one, other))
    needed = [quorum(len(side.voters) or 1) for side in (one, other)]
    has_votes = len(first) >= needed[0] and len(second) >= needed[1]
    return has_votes and len(first | second) >= sum(needed)


def _possible_votes(side: Side, accounts: Sequence[Account]) -> set[int]:
    """Return the IDs of a side's voters, except those that were seen outside the side.

    A voter that does not answer may be on any side, so it counts.
    """
    outside = [each for each in accounts if each.members and each not in side.accounts]
    removed = (each.entry_in(side.members) for each in outside if not each.id)
    return side.voters - {each.id for each in outside} - {each.id for each in removed if each}


def side_of(name: str, sides: Iterable[Side]) -> Side | None:
    """Return the side that has the member `name`, or None."""
    return next((side for side in sides if name in side.names), None)


def select_running(sides: Iterable[Side]) -> list[Side]:
    """Return the sides on which a member answers."""
    return [side for side in sides if side.running]


def side_to_join(own: Side, sides: Iterable[Side]) -> Side | None:
    """Return the side that a member of `own` should rejoin, or None if that is unclear.

    There must be exactly one other running side, and it must have more running members than `own`.
    The administrator may have to stop a side first. This rule keeps two sides from each joining the
    other, and keeps a rejoin on the wrong host from costing the majority its quorum.
    """
    others = [side for side in select_running(sides) if side != own]
    is_clear = len(others) == 1 and len(others[0].running) > len(own.running)
    return others[0] if is_clear else None


def describe_split(sides: Iterable[Side]) -> str:
    """Describe the split brain in one clause."""
    names = " and ".join(f"({', '.join(side.names)})" for side in sides)
    return codes.Coded(
        "cluster-split",
        "the cluster is split into {names}, and each side may have writes that no other has",
        names=names,
    )
