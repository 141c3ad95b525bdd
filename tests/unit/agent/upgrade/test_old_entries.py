"""WAL entries of etcd 3.5 that a newer version would still read."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.upgrade import old_entries
from etcd_component.agent.upgrade.old_entries import (
    log_has_old_entries,
    must_be_left_behind,
    newest_raft_snapshot,
    read_from,
)
from tests.unit.agent.fake_etcd import instance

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
    assert read_from(first_entries, covered) == expected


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
    assert must_be_left_behind(instance(), current, version) is expected
