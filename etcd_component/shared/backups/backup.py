"""Whether a member takes a backup now, and which backups a store keeps."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_component.shared.values.times import DAY, HOUR, MINUTE, SKEW

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from etcd_component.shared.backups.backup_names import StoredBackup

VERIFIED_KEPT = 2
"""So many of the newest verified backups are never pruned."""
GRACE = 1800
"""Seconds for members that take over, and for taking, storing and verifying a backup."""


@dataclass(frozen=True)
class Keep:
    """How many backups a store keeps. Each rule keeps the newest of a period, for so many periods.

    A backup stays while one rule wants it.
    """

    last: int
    hourly: int
    daily: int
    weekly: int


def is_due(newest: float, now: float, every: float, patience: float) -> bool:
    """Whether a store needs a new backup from this member. All in seconds.

    `newest` is when the newest one was taken. `patience` is longer for members that leave the work
    to others, so the next one takes over when they fail. A backup of the future does not count,
    unless a clock explains it.
    """
    return not -SKEW <= now - newest < every + patience


def is_first_due(since: float, now: float, rank: int) -> bool:
    """Whether a store without any backup needs one from this member. All in seconds.

    `since` is when backups were declared. Each rank waits a minute longer than the one before.
    """
    return not 0 <= now - since < rank * MINUTE


def is_overdue(newest: float, now: float, every: float) -> bool:
    """Whether a store has waited for a new backup for longer than a failed member explains.

    `newest` is 0 without any, or when the settings last changed if that was later.
    """
    return now - newest > 2 * every + GRACE


def is_unverified(newest: float, now: float, verify_every: float) -> bool:
    """Whether none was verified for too long; see `is_overdue`. Never if `verify_every` is 0."""
    return bool(verify_every) and now - newest > 2 * verify_every + DAY


def patience(rank: int, tick: float) -> float:
    """How much longer the member of that rank waits than the first one, in seconds."""
    return rank * tick


def outdated(backups: Iterable[StoredBackup], keep: Keep) -> list[StoredBackup]:
    """The backups to prune, the oldest first.

    The newest one and the newest verified ones stay, whatever the rules say.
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
    """Weeks begin on Monday, in UTC; 1970 began on a Thursday."""
    return (taken // DAY + 3) // 7
