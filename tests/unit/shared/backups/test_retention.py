"""When a backup is due, which member takes it, and which backups are pruned."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from etcd_component.shared.backups.backup import (
    VERIFIED_KEPT,
    Keep,
    find_outdated,
    is_due,
    is_first_due,
    patience,
)
from etcd_component.shared.backups.backup_names import BackupName, StoredBackup

HOUR, DAY, WEEK = 3600, 86400, 7 * 86400
MONDAY = 4 * DAY + 2900 * WEEK


def backups(*taken: int, verified: tuple[int, ...] = ()) -> list[StoredBackup]:
    return [
        StoredBackup(BackupName(time, 1, "etcd", "0123abcd"), is_verified=time in verified)
        for time in taken
    ]


def pruned_times(stored: list[StoredBackup], **keep: int) -> list[int]:
    """The times of the backups that are pruned."""
    rules = {"last": 0, "hourly": 0, "daily": 0, "weekly": 0, **keep}
    return [backup.name.taken for backup in find_outdated(stored, Keep(**rules))]


@pytest.mark.parametrize(
    ("newest", "delay", "due"),
    [
        (0, 0, True),
        (DAY - HOUR + 1, 0, False),
        (DAY - HOUR, 0, True),
        # The second member waits for the first one, then takes over.
        (DAY - HOUR, 300, False),
        (DAY - HOUR - 299, 300, False),
        (DAY - HOUR - 300, 300, True),
        # The newest backup is from the future: the clocks differ by up to ten minutes.
        (DAY + 600, 0, False),
        (DAY + 601, 0, True),
        (DAY, 0, False),
    ],
)
def test_backup_is_due_after_its_interval(newest: float, delay: float, due: bool) -> None:
    assert is_due(newest, DAY, HOUR, delay) is due


def test_first_backup_is_taken_by_one_member() -> None:
    assert [is_first_due(DAY, DAY, rank) for rank in range(3)] == [True, False, False]
    assert [is_first_due(DAY, DAY + 60, rank) for rank in range(3)] == [True, True, False]
    # The clock was wrong when the settings were written.
    assert is_first_due(DAY, DAY - 1, 2)


def test_delay_of_a_member_grows_with_its_rank() -> None:
    assert [patience(rank, 300) for rank in range(3)] == [0, 300, 600]


@pytest.mark.parametrize(
    ("keep", "taken", "expected"),
    [
        ({"last": 2}, [1, 2, 3], [1]),
        ({"last": 0}, [1, 2, 3], [1, 2]),
        # The newest of each period stays; periods without any do not count.
        ({"hourly": 2}, [0, HOUR - 1, HOUR, 9 * HOUR - 1, 9 * HOUR], [0, HOUR - 1, HOUR]),
        ({"daily": 2}, [0, DAY - 1, DAY, DAY + 1], [0, DAY]),
        ({"weekly": 2}, [MONDAY - 2, MONDAY - 1, MONDAY, MONDAY + WEEK - 1], [MONDAY - 2, MONDAY]),
        # One rule is enough to keep a backup.
        ({"last": 1, "daily": 2}, [0, DAY - 1, DAY, DAY + 1], [0, DAY]),
    ],
)
def test_each_rule_keeps_the_newest_backup_of_its_periods(
    keep: dict[str, int], taken: list[int], expected: list[int]
) -> None:
    assert pruned_times(backups(*taken), **keep) == expected


def test_newest_verified_backups_are_never_pruned() -> None:
    stored = backups(*range(1, 9), verified=(1, 2, 3))
    assert pruned_times(stored, last=1) == [1, 4, 5, 6, 7]


@given(
    st.dictionaries(st.integers(0, 60 * DAY), st.booleans(), max_size=40),
    st.builds(Keep, *[st.integers(0, 9)] * 4),
)
def test_pruning_keeps_newest_and_newest_verified_backups(
    taken: dict[int, bool], keep: Keep
) -> None:
    stored = backups(*taken, verified=tuple(time for time, verified in taken.items() if verified))
    outdated_backups = find_outdated(stored, keep)
    remaining = sorted({*stored} - {*outdated_backups})
    verified = sorted(backup for backup in stored if backup.is_verified)
    assert len(remaining) >= min(len(stored), max(keep.last, 1))
    assert not stored or remaining[-1] == max(stored)
    assert {*verified[-VERIFIED_KEPT:]} <= {*remaining}
    # Pruning again removes nothing more.
    assert find_outdated(remaining, keep) == []
