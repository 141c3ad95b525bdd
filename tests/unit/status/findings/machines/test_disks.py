"""The findings of `status` about full disks, and about backups that outgrow theirs."""

import pytest

from etcd_component.advice.remedy import UP, Action
from etcd_component.status.analysis import analyze
from etcd_component.status.output import formats
from etcd_component.status.results import ExitStatus
from tests.unit.helpers.nodes.disks import GIB, MIB, disk
from tests.unit.status.observations import (
    members,
    plain_certificates,
    with_facts,
    with_status,
)
from tests.unit.status.reports import keys

__all__ = ["plain_certificates"]

LAST_WORDS = {"unit": "activating", "crash": "failed to save snapshot", "crash_kind": "data"}


def down(observation, seq, free):
    observation = with_status(observation, seq, error="nothing listens there")
    return with_facts(observation, seq, disks=(disk(8 * GIB, free, MIB, stored=GIB),), **LAST_WORDS)


@pytest.mark.parametrize(("count", "full"), [(1, [1]), (3, [2]), (3, [1, 2, 3])])
def test_a_full_disk_is_named_and_the_only_advice_is_to_free_it(count, full):
    observation = members(count)
    for seq in full:
        observation = down(observation, seq, free=0)
    report = analyze(observation)
    assert keys(report) == [(f"etcd-{seq}", "disk-full") for seq in full]
    assert report.findings[0].message == (
        "its data disk is full, so etcd cannot run: / (0 B of 8.0 GiB free; backups in"
        " /var/backups/etcd: 1.0 GiB); free at least 820 MiB on the disk /, but delete"
        " nothing in /data/etcd/member (see `etcd-cluster help full-disk`);"
        " systemd then starts etcd again, with its data"
    )
    assert [step.action for step in report.findings[0].steps] == [Action.FREE_DISK]


def test_full_disks_explain_a_member_that_waits_for_them_but_not_one_that_crashes():
    third_down = down(down(down(members(3), 1, 0), 2, 0), 3, 5 * GIB)
    report = analyze(with_facts(third_down, 3, crash="", crash_kind=""))
    assert {member for member, _ in keys(report)} == {"etcd-1", "etcd-2"}
    assert ("etcd-3", "data-broken") in keys(analyze(third_down))


def test_damaged_data_is_reported_while_the_disk_has_space():
    assert ("etcd-2", "data-broken") in keys(analyze(down(members(3), 2, 5 * GIB)))


@pytest.mark.parametrize(
    ("free", "database", "expected"),
    [
        (820 * MIB, MIB, []),
        (819 * MIB, MIB, ["disk-low"]),
        (63 * MIB, 0, ["disk-full"]),
        (4200 * MIB, 25 * MIB, []),
        (4199 * MIB, 25 * MIB, ["backup-space"]),
    ],
)
def test_a_serving_member_is_warned_early(free, database, expected):
    report = analyze(with_facts(members(1), 1, disks=(disk(8 * GIB, free, database),)))
    assert [key for _, key in keys(report)] == expected
    assert report.exit == (ExitStatus.FINDINGS if expected else ExitStatus.HEALTHY)


def test_backups_that_will_not_fit_get_a_retention_that_does():
    report = analyze(with_facts(members(1), 1, disks=(disk(8 * GIB, 4 * GIB, 40 * MIB),)))
    edit, up = report.findings[0].steps
    assert edit.value == {"keep_last": 1, "keep_hourly": 6, "keep_daily": 1, "keep_weekly": 2}
    assert up == UP
    assert formats.verdict(report).startswith("needs attention")


def test_a_lower_retention_is_advised_while_backups_fill_the_disks_of_all_members():
    observation = members(3)
    for seq in (1, 2, 3):
        observation = with_status(observation, seq, error="nothing listens there")
        full = disk(8 * GIB, 0, 100 * MIB, stored=4 * GIB)
        observation = with_facts(observation, seq, disks=(full,), **LAST_WORDS)
    findings = analyze(observation).findings
    assert {finding.key for finding in findings} == {"disk-full", "backup-space"}
    edit, up = findings[-1].steps
    assert (edit.parameter, up) == ("etcd_backup", UP)
