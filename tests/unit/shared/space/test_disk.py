"""The space that backups leave on a disk, and the retention that is advised if they do not fit."""

import json
from dataclasses import asdict, replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from etcd_component.advice.remedy import UP, Action, steps
from etcd_component.model.decoding import from_json
from etcd_component.shared.backups.backup import Keep, find_outdated
from etcd_component.shared.backups.backup_names import BackupName, StoredBackup
from etcd_component.shared.space.disk import (
    Disk,
    advise_on_backup_space,
    floor_bytes,
    max_copies,
)
from tests.unit.helpers.nodes.disks import DEFAULT, GIB, MIB, disk


def test_a_large_disk_keeps_room_for_the_log_the_quota_and_a_defragmentation():
    assert disk(40 * GIB, 30 * GIB, GIB).reserve == 320 * MIB + 7 * GIB + 8 * GIB


def test_each_member_on_a_disk_has_its_reserve():
    one = disk(10 * GIB, 9 * GIB, MIB, quota=GIB)
    assert replace(one, members=one.members * 2).reserve == 2 * one.reserve


def test_backups_leave_a_tenth_of_a_disk_to_other_programs():
    assert replace(disk(100 * GIB, 50 * GIB, MIB), members=()).reserve == 10 * GIB


@pytest.mark.parametrize(("size", "free"), [(8 * GIB, 5 * GIB), (500 * GIB, 5 * GIB)])
def test_a_disk_with_less_space_than_the_quota_holds_the_default_retention(size, free):
    small = disk(size, free, 25 * MIB)
    assert small.backups.planned <= small.backup_room == free // 4


@given(st.integers(0, 40 * GIB), st.integers(MIB, 4 * GIB), st.integers(0, 100))
def test_the_reserve_does_not_shrink_as_backups_fill_the_disk(space, database, percent):
    stored = space * percent // 100
    empty, used = (
        disk(40 * GIB, space, database),
        disk(40 * GIB, space - stored, database, stored=stored),
    )
    assert used.reserve == empty.reserve >= floor_bytes(empty.members) == 128 * MIB + database


@pytest.mark.parametrize("keep", [DEFAULT, Keep(1, 0, 0, 0), Keep(2, 0, 3, 1)])
def test_a_target_never_holds_more_copies_than_are_planned(keep):
    held, most = [], 0
    for hour in range(24 * 70):
        held.append(
            StoredBackup(BackupName(hour * 3600, hour, "etcd", "0"), is_verified=hour % 50 == 0)
        )
        most = max(most, len(held))
        held = sorted({*held} - {*find_outdated(held, keep)})
    assert max_copies(keep) - 4 <= most <= max_copies(keep)


@given(st.integers(0, 4 * GIB), st.integers(0, 4 * GIB), st.integers(MIB, GIB))
def test_the_advised_retention_fits_and_is_advised_whenever_one_does(free, stored, database):
    tight = disk(8 * GIB, free, database, stored=stored)
    first, *rest = steps(advise_on_backup_space(tight))
    if not 4 * database <= tight.backup_room < tight.backups.planned:
        assert first.action == Action.FREE_DISK
        return
    assert rest == [UP]
    keep = Keep(**{name.removeprefix("keep_"): count for name, count in first.value.items()})
    assert keep.last >= 1
    assert replace(tight.backups, keep=keep).planned <= tight.backup_room


def test_no_retention_is_advised_for_a_target_that_is_not_pruned():
    tight = disk(8 * GIB, 4 * GIB, 100 * MIB)
    tight = replace(tight, backups=replace(tight.backups, is_pruned=False))
    assert [step.action for step in steps(advise_on_backup_space(tight))] == [Action.FREE_DISK]


@pytest.mark.parametrize(("is_running", "mib"), [(True, 64), (False, 128)])
def test_a_disk_is_full_without_room_for_a_file_of_the_log(is_running, mib):
    assert disk(GIB, mib * MIB - 1, MIB).is_full(is_running=is_running)
    assert not disk(GIB, mib * MIB, MIB).is_full(is_running=is_running)
    assert not replace(disk(GIB, 0, MIB), data="").is_full(is_running=is_running)


def test_a_disk_is_the_same_after_its_way_through_json():
    sent = disk(GIB, MIB, MIB)
    for each in (sent, replace(sent, backups=None)):
        assert from_json(Disk, json.loads(json.dumps(asdict(each)))) == each
