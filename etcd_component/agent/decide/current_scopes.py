"""Choosing the stopped member that has Patroni's newest keys, during a restore.

A restore carries Patroni's current keys over into the restored data. Each member reads them from
its own database file, but any member may have fallen behind, so the readings are compared here.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from etcd_component.etcd_api.members import Member
from etcd_component.shared.access.names import Names
from etcd_component.shared.members import sides
from etcd_component.shared.restore.login import EtcdLogin
from etcd_component.shared.restore.patroni_keys import DECISIVE, LASTING

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from etcd_component.shared.restore.patroni_keys import Scopes

_UNSAFE_IF_UNCONFIRMED = ("config", "sync")
"""The keys that are not taken from a minority of the voters, which may have missed writes.

Patroni would apply an outdated `config` and overwrite its own copy. Without the key, its leader
writes that copy back.
"""


@dataclass(frozen=True)
class MemberReading:
    """Patroni's data in a stopped member. Only the name is set if the data cannot be read."""

    name: str
    member: int = 0
    """The member's ID. Like `voters` and `learners`, it comes from the member's own database."""
    voters: Sequence[int] = ()
    learners: Sequence[int] = ()
    restored: int = 0
    """The number of the member's last restore."""
    revision: int = 0
    index: int = 0
    """The index of the last Raft entry that the member's database has applied."""
    unapplied: Mapping[str, int] = field(default_factory=dict)
    """The keys that WAL entries after `index` write, each with the index of its last entry."""
    scopes: Scopes = field(default_factory=dict, repr=False)
    """Patroni's keys by prefix.

    Prefixes that may not be Patroni's are included. Telling them apart needs the backup, which only
    the member that restores it has.
    """
    logins: Sequence[Mapping[str, Any]] = field(default=(), repr=False)
    """The fields of an `EtcdLogin` for each user except root."""
    roles: Mapping[str, Sequence[Mapping[str, str]]] = field(default_factory=dict)
    """The permissions of each role, as etcd's API takes them."""

    @property
    def all_logins(self) -> list[EtcdLogin]:
        """All users except root."""
        return [EtcdLogin(**each) for each in self.logins]

    @property
    def names(self) -> Names:
        """The names of those users, and of all roles."""
        return Names(tuple(each.name for each in self.all_logins), tuple(self.roles))


class Current(NamedTuple):
    """The chosen reading, and how far it can be trusted."""

    reading: MemberReading
    is_confirmed: bool
    """Whether most voters were read, so that no committed write can have been missed."""
    doubtful: tuple[str, ...]
    """The keys that were left out of the reading, because their values may be outdated.

    A WAL entry that is not applied yet, or another side of a split brain, may have a newer value.
    """
    is_behind_source: bool
    """Whether the backup has a higher revision. The members' disks may have been rolled back."""

    @property
    def uncertain(self) -> set[str]:
        """The prefixes of the scopes whose keys may be outdated."""
        prefixes = {*self.reading.scopes}
        if self.is_behind_source or not self.is_confirmed:
            return prefixes
        return {each for each in prefixes if any(each + name in self.doubtful for name in LASTING)}


def choose(
    readings: Sequence[MemberReading], expected: int, source_revision: int
) -> Current | None:
    """Choose the newest reading. Return None if there is none, or if it may be outdated.

    `expected` is the number of members that should have sent a reading, and `source_revision` is
    the revision of the backup that is being restored.
    """
    readable = _drop_replaced([each for each in readings if each.voters])
    if not readable:
        return None
    found = sides.find([*map(_account, readable)])
    split = [[each for each in readable if each.name in side.names] for side in found]
    # In a split brain, the revisions of different sides cannot be compared. So choose the side with
    # the most readings, and then the newest reading on that side.
    side = max(split, key=lambda side: (len(side), len(side[0].voters)), default=readable)
    newest = _newest(side)
    cluster = _listed_by(newest, side)
    is_confirmed = 2 * sum(each.member in newest.voters for each in cluster) > len(newest.voters)
    is_behind = newest.revision < source_revision
    if not is_confirmed and (len(readings) < expected or is_behind):
        return None
    # An unapplied WAL entry makes its key doubtful: only etcd could tell whether the entry was
    # committed and permitted.
    later = {key for each in cluster for key, at in each.unapplied.items() if at > newest.index}
    doubtful = later & {prefix + name for prefix in newest.scopes for name in DECISIVE}
    # Patroni may have continued with any side of a split, so keys that differ are doubtful.
    doubtful.update(*(_differences(newest.scopes, _newest(other).scopes) for other in split))
    dropped = set(doubtful)
    if not is_confirmed:
        dropped.update(prefix + name for prefix in newest.scopes for name in _UNSAFE_IF_UNCONFIRMED)
    scopes = {
        prefix: _drop_doubtful(dropped, prefix, keys) for prefix, keys in newest.scopes.items()
    }
    return Current(replace(newest, scopes=scopes), is_confirmed, tuple(sorted(doubtful)), is_behind)


def _listed_by(reading: MemberReading, readings: Sequence[MemberReading]) -> list[MemberReading]:
    listed = {*reading.voters, *reading.learners}
    return [each for each in readings if each is reading or each.member in listed]


def _drop_replaced(readings: Sequence[MemberReading]) -> list[MemberReading]:
    """Drop the readings of members whose cluster an earlier restore has replaced."""
    last = max((each.restored for each in readings), default=0)
    return [
        reading
        for reading in readings
        if any(each.restored == last for each in _listed_by(reading, readings))
    ]


def _account(reading: MemberReading) -> sides.Account:
    """Convert a reading for `sides.find`. Member IDs stand in for the peer URLs that it lacks."""
    members = tuple(
        Member(each, "", (str(each),), (), is_learner=each in reading.learners)
        for each in (*reading.voters, *reading.learners)
    )
    return sides.Account(reading.name, str(reading.member), members=members)


def _newest(side: Sequence[MemberReading]) -> MemberReading:
    def rank(reading: MemberReading) -> tuple[int, ...]:
        # At the same revision, members differ only if one is corrupt, so prefer the most common
        # content.
        same = sum((each.scopes, each.logins) == (reading.scopes, reading.logins) for each in side)
        return bool(reading.member), reading.revision, same, reading.index

    return max(side, key=rank)


def _differences(one: Scopes, other: Scopes) -> set[str]:
    return {
        prefix + name
        for prefix in one.keys() & other.keys()
        for name in LASTING
        if one[prefix].get(name) != other[prefix].get(name)
    }


def _drop_doubtful(doubtful: set[str], prefix: str, keys: Mapping[str, str]) -> dict[str, str]:
    sure = {name: value for name, value in keys.items() if prefix + name not in doubtful}
    # Keep a doubtful `initialize` key, with an empty value. Without the key, Patroni on a server
    # without data would create a new database.
    return {**sure, "initialize": ""} if f"{prefix}initialize" in doubtful else sure
