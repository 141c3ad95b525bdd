"""Whether a member takes a backup now, and which backups a store keeps.

A member's *rank* is its position among the voters. The first voter takes the backups, and each
later one waits longer before it steps in. A backup is *verified* once a test restore has succeeded.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.shared.values.times import DAY, HOUR, MINUTE, SKEW

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from etcd_component.shared.backups.backup_names import StoredBackup

VERIFIED_KEPT = 2
"""The number of newest verified backups that are never pruned."""
GRACE = 1800
"""Seconds allowed for another member to take over, and to take, store and verify a backup."""


@dataclass(frozen=True)
class Keep:
    """How many backups a store keeps.

    `last` counts the newest backups. Each other rule keeps the newest backup of a period, for that
    many periods. A backup stays as long as any rule keeps it.
    """

    last: int
    hourly: int
    daily: int
    weekly: int


def is_due(newest: float, now: float, every: float, patience: float) -> bool:
    """Return whether a store needs a new backup from this member. All times are in seconds.

    `newest` is when the newest backup was taken. `patience` grows with the member's rank, so the
    next member takes over only if those before it fail. A backup that is dated more than `SKEW` in
    the future does not count.
    """
    return not -SKEW <= now - newest < every + patience


def is_first_due(since: float, now: float, rank: int) -> bool:
    """Return whether an empty store needs a backup from this member. All times are in seconds.

    `since` is when backups were declared. Each rank waits a minute longer than the one before.
    """
    return not 0 <= now - since < rank * MINUTE


def is_overdue(newest: float, now: float, every: float) -> bool:
    """Return whether a store has had no new backup for longer than one failed member explains.

    `newest` is when the newest backup was taken (0 without any), or when the settings last changed
    if that was later.
    """
    return now - newest > 2 * every + GRACE


def is_unverified(newest: float, now: float, verify_every: float) -> bool:
    """Return whether the last verification is too long ago; False if `verify_every` is 0.

    `newest` is the time of the newest verified backup (0 without any), or when the settings last
    changed if that was later.
    """
    return bool(verify_every) and now - newest > 2 * verify_every + DAY


def patience(rank: int, tick: float) -> float:
    """Return how many seconds longer a member of `rank` waits than the first member."""
    return rank * tick


def find_outdated(backups: Iterable[StoredBackup], keep: Keep) -> list[StoredBackup]:
    """Return the backups to prune, the oldest first.

    The newest backup and the newest verified ones stay, whatever the rules say.
    """
    newest_first = sorted(backups, reverse=True)
    restorable = [backup for backup in newest_first if backup.is_restorable]
    kept = {*newest_first[: max(keep.last, 1)], *restorable[:VERIFIED_KEPT]}
    kept |= _newest_of_each(newest_first, keep.hourly, lambda taken: taken // HOUR)
    kept |= _newest_of_each(newest_first, keep.daily, lambda taken: taken // DAY)
    kept |= _newest_of_each(newest_first, keep.weekly, _week)
    return [backup for backup in reversed(newest_first) if backup not in kept]


def _newest_of_each(
    newest_first: Iterable[StoredBackup], periods: int, period_of: Callable[[int], int]
) -> set[StoredBackup]:
    newest: dict[int, StoredBackup] = {}
    for backup in newest_first:
        newest.setdefault(period_of(backup.name.taken), backup)
    return set(list(newest.values())[:periods])


def _week(taken: int) -> int:
    """Return the number of the week. Weeks begin on Monday in UTC; 1970 began on a Thursday."""
    return (taken // DAY + 3) // 7
