"""WAL entries of etcd 3.5 that a newer version would still read."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.etcd.wal import first_replayed_file
from etcd_component.agent.member.installation import software
from etcd_component.agent.upgrade import old_entries
from etcd_component.agent.upgrade.old_entries import (
    log_has_old_entries,
    needs_raft_snapshot,
    newest_raft_snapshot,
)
from tests.unit.agent.fake_cluster import VERSION
from tests.unit.agent.fake_etcd import instance
from tests.unit.helpers.codes import Code

if TYPE_CHECKING:
    from pathlib import Path

OLD = b"junk\n\0/0/members/8211f1d0f64f3269/attributes\0"


@pytest.mark.parametrize(
    ("first_entries", "covered", "expected"),
    [
        ([0], 0, 0),
        ([0, 100, 200], 99, 0),
        ([0, 100, 200], 100, 1),
        ([0, 100, 200], 199, 1),
        ([0, 100, 200], 200, 2),
        # The segment that contains the snapshot's entry is missing: all are read.
        ([50, 100], 10, 0),
        ([], 10, 0),
    ],
)
def test_wal_is_read_from_segment_of_newest_snapshot(
    first_entries: list[int], covered: int, expected: int
) -> None:
    assert first_replayed_file(first_entries, covered) == expected


def write_segment(member: Path, number: int, first: int, content: bytes) -> None:
    (member / "wal").mkdir(parents=True, exist_ok=True)
    (member / "wal" / f"{number:016x}-{first:016x}.wal").write_bytes(content)


def write_snapshot(member: Path, index: int) -> None:
    (member / "snap").mkdir(parents=True, exist_ok=True)
    (member / "snap" / f"{7:016x}-{index:016x}.snap").write_bytes(b"")


def test_newest_raft_snapshot_has_highest_index(tmp_path: Path) -> None:
    assert newest_raft_snapshot(tmp_path) == 0
    write_snapshot(tmp_path, 0x20)
    write_snapshot(tmp_path, 0x3)
    (tmp_path / "snap" / f"{0x99:016x}.snap.db").write_bytes(b"")
    (tmp_path / "snap" / "of-somebody.snap").write_bytes(b"")
    assert newest_raft_snapshot(tmp_path) == 0x20


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (OLD, True),
        (b"\0/0/version\0", True),
        (b"/0/members/", False),
        (b"/1/version", False),
        (b"", False),
    ],
)
def test_old_entries_are_detected_in_wal(tmp_path: Path, content: bytes, expected: bool) -> None:
    write_segment(tmp_path, 0, 0, b"nothing")
    write_segment(tmp_path, 1, 100, content)
    assert log_has_old_entries(tmp_path) is expected


@pytest.mark.parametrize("offset", range(64))
def test_old_entry_across_two_reads_is_detected(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, offset: int
) -> None:
    monkeypatch.setattr(old_entries, "_CHUNK", 32)
    write_segment(tmp_path, 0, 0, b"x" * offset + OLD)
    assert log_has_old_entries(tmp_path)


def test_wal_may_be_truncated_while_it_is_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """etcd truncates its last WAL segment when it starts."""
    write_segment(tmp_path, 0, 0, bytes(1 << 22))
    (log,) = (tmp_path / "wal").iterdir()

    class Cutting:
        def search(self, content: bytes) -> None:
            with log.open("r+b") as stream:
                stream.truncate(8)
            assert not content[-1:].strip(b"\0")

    monkeypatch.setattr(old_entries, "_OLD", Cutting())
    assert not log_has_old_entries(tmp_path)


def test_entries_covered_by_snapshot_are_ignored(tmp_path: Path) -> None:
    write_segment(tmp_path, 0, 0, OLD)
    write_segment(tmp_path, 1, 100, b"nothing")
    write_snapshot(tmp_path, 99)
    assert log_has_old_entries(tmp_path)
    write_snapshot(tmp_path, 100)
    assert not log_has_old_entries(tmp_path)


@pytest.mark.parametrize(
    ("current", "version", "expected"),
    [
        ("3.6.16", "3.7.3", True),
        ("3.6.16", "3.6.17", False),
        ("3.5.35", "3.6.16", False),
        ("3.7.3", "3.6.16", False),
    ],
)
def test_only_upgrade_to_3_7_requires_wal_without_old_entries(
    monkeypatch: pytest.MonkeyPatch, current: str, version: str, expected: bool
) -> None:
    monkeypatch.setattr(
        "etcd_component.agent.upgrade.old_entries.log_has_old_entries", lambda _: True
    )
    assert needs_raft_snapshot(instance(), current, version) is expected


# ---- the rollout


@pytest.fixture
def from_3_5(etcd):
    """The WAL of etcd-1 has an entry of 3.5, and 3.7 is installed."""
    etcd.machine.write(etcd.data / f"member/wal/{0:016x}-{0:016x}.wal", "/0/version")
    etcd.install("3.7.3")
    return etcd


def write_raft_snapshot(cluster):
    cluster.machine.write(cluster.data / f"member/snap/{1:016x}-{100:016x}.snap", "")


def keeps_its_version(cluster, message, after):
    cluster.refuses("rollout", message, after, version="3.7.3")
    assert software.linked_version(cluster.paths) == VERSION


def test_3_7_is_started_only_after_a_raft_snapshot(from_3_5):
    keeps_its_version(from_3_5, "writes no raft snapshot", ["restart"])
    write_raft_snapshot(from_3_5)
    from_3_5.run("rollout", version="3.7.3")
    assert from_3_5.versions[1] == "3.7.3"


def test_3_7_is_not_started_while_the_applied_index_is_unknown(from_3_5):
    from_3_5.fail("/metrics", at=1)
    keeps_its_version(from_3_5, "does not report how many entries", ["restart"])


def test_the_second_restart_waits_until_the_others_see_the_member(from_3_5):
    write_raft_snapshot(from_3_5)
    from_3_5.is_connected = False
    keeps_its_version(from_3_5, Code("peer-not-connected", name="etcd-2"), ["restart"])


def test_the_first_restart_needs_a_turn_that_has_not_expired(from_3_5):
    from_3_5.leader, from_3_5.stalls_while = 1, "transferring the leadership"
    keeps_its_version(from_3_5, Code("turn-not-confirmed"), ["transfer-leadership 2"])
