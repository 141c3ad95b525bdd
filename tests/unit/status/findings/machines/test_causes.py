"""The causes that a node's readings show, and what the status makes of missing readings."""

from dataclasses import replace

import pytest

from etcd_component.shared.diagnosis.causes import diagnose
from etcd_component.shared.diagnosis.machine_readings import (
    OUT_OF_MEMORY,
    SIGNALLED,
    Clock,
    DataDisk,
    EtcdExit,
    EtcdProcess,
    Flushes,
)
from etcd_component.shared.diagnosis.readings import Readings, Unknown
from etcd_component.status.analysis import analyze
from etcd_component.status.results import RemedyKind
from tests.unit.helpers.nodes.disks import GIB, MIB, disk
from tests.unit.status.observations import members, plain_certificates, with_facts, with_status
from tests.unit.status.reports import keys

__all__ = ["plain_certificates"]


@pytest.fixture(scope="module")
def three():
    return members(3)


def silent(three, **facts):
    return analyze(with_facts(with_status(three, 2, error="no answer"), 2, **facts))


@pytest.mark.parametrize(
    ("key", "seen"),
    [
        ("disk-hangs", Readings(data_disk=DataDisk(silence=5), flushes=Flushes(blocked=4))),
        ("disk-errors", Readings(data_disk=DataDisk(error="Stale file handle"))),
        ("disk-errors", Readings(ending=EtcdExit(last_words="sync: input/output error"))),
        ("disk-read-only", Readings(data_disk=DataDisk(read_only="/data"))),
        ("disk-quota", Readings(ending=EtcdExit(last_words="disk quota exceeded"))),
        ("disk-slow", Readings(flushes=Flushes(2, 1))),
        ("disk-slow", Readings(flushes=Flushes(blocked=1))),
        (
            "etcd-suspended",
            Readings(process=EtcdProcess(is_suspended=True), flushes=Flushes(0, 0, 4)),
        ),
        ("etcd-suspended", Readings(process=EtcdProcess(is_frozen=True))),
        ("open-files", Readings(process=EtcdProcess(open_files=95, file_limit=245))),
        ("open-files", Readings(ending=EtcdExit(last_words="too many open files"))),
        ("out-of-memory", Readings(process=EtcdProcess(memory=95, memory_limit=100))),
        ("out-of-memory", Readings(ending=EtcdExit(OUT_OF_MEMORY))),
        ("out-of-memory", Readings(ending=EtcdExit(last_words="fatal error: out of memory"))),
        ("open-files", Readings(ending=EtcdExit(last_words="file descriptor limit of etcd"))),
        ("start-limit", Readings(ending=EtcdExit(hit_start_limit=True))),
    ],
)
def test_the_cause_comes_first_and_alone_has_steps(three, key, seen):
    first, *others = silent(three, unit="failed", readings=seen).findings
    assert (first.member, first.key, first.kind) == ("etcd-2", key, RemedyKind.MANUAL)
    assert first.steps
    assert not any(each.steps for each in others)


@pytest.mark.parametrize(
    ("seen", "notes"),
    [
        (Readings(flushes=Flushes(1, 0.9)), []),
        (Readings(flushes=Flushes(21, 2)), []),
        (Readings(flushes=Flushes(5, 2.4)), ["disk-slow"]),
        (
            Readings(
                process=EtcdProcess(open_files=94, file_limit=245, memory=94, memory_limit=100)
            ),
            [],
        ),
        (Readings(ending=EtcdExit(OUT_OF_MEMORY, age=3599, is_overcome=True)), ["etcd-killed"]),
        (Readings(ending=EtcdExit(SIGNALLED, age=3600, is_overcome=True)), []),
        (Readings((Unknown("flushes", "late"),)), ["not-probed"]),
    ],
)
def test_what_etcd_copes_with_is_a_note_at_most(three, seen, notes):
    report = analyze(with_facts(three, 2, readings=seen))
    assert ([key for _, key in keys(report)], report.exit) == (notes, 0)


def test_a_disk_without_inodes_shows_its_true_space(three):
    empty = replace(disk(8 * GIB, 5 * GIB, MIB), lacks_inodes=True, backups=None)
    (finding,) = silent(three, unit="activating", disks=(empty,)).findings
    assert "out of inodes, so etcd cannot run: / (5.0 GiB of 8.0 GiB free" in finding.problem
    assert "df -i" in finding.remedy
    assert "MiB" not in finding.remedy


def test_an_unreadable_disk_is_neither_lost_data_nor_full(three):
    seen = Readings(data_disk=DataDisk(error="Input/output error"))
    report = silent(three, stage="lost", data="none", disks=(disk(0, 0, 0),), readings=seen)
    assert keys(report) == [("etcd-2", "disk-errors")]


@pytest.mark.parametrize(
    ("part", "default", "status"),
    [("unit", {"unit": ""}, 1), ("binary", {"reported": ""}, 0), ("mounts", {"stage": "lost"}, 1)],
)
def test_nothing_is_concluded_from_a_part_that_is_unknown(three, part, default, status):
    report = analyze(with_facts(three, 2, readings=Readings((Unknown(part, "late"),)), **default))
    assert (keys(report), report.exit) == ([("etcd-2", "not-probed")], status)


def test_a_unit_that_is_down_says_how_it_ended_and_needs_its_journal_for_a_repair(three):
    seen = Readings((Unknown("journal", "late"),), ending=EtcdExit(SIGNALLED, "KILL", 4))
    (down,) = (
        each
        for each in silent(three, unit="failed", readings=seen).findings
        if each.key == "unit-down"
    )
    assert "signal KILL, 4 s ago" in down.problem
    assert not down.steps


@pytest.mark.parametrize(
    ("offsets", "named"),
    [
        ([0, 0, 7], ""),
        ([0, 0, 8], "c"),
        ([0, -60], "b"),
        ([0, 60, 60], "bc"),
        ([600, 600, 600], ""),
        ([600, 600, 900], "c"),
        ([600], ""),
    ],
)
def test_a_clock_is_named_only_if_no_delay_explains_it(offsets, named):
    nodes = {
        name: Readings(clock=Clock(1001 + offset, 1000, 1002))
        for name, offset in zip("abc", offsets, strict=False)
    }
    assert "".join(cause.member for cause in diagnose(nodes)) == named
