"""Reading the WAL of etcd, from bytes that these tests write."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.etcd import wal
from etcd_component.agent.runtime import node_state
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.wal_files import (
    CLUSTER,
    MEMBER,
    STATE,
    entry,
    frame,
    metadata,
    record,
    varint,
)

if TYPE_CHECKING:
    from pathlib import Path


def dotted(value: int) -> str:
    return ".".join(str(byte) for byte in varint(value))


@pytest.fixture
def data(tmp_path: Path) -> Path:
    (tmp_path / "member" / "wal").mkdir(parents=True)
    return tmp_path


def write(data: Path, content: bytes, name: str = "0000000000000000-0000000000000000") -> Path:
    path = data / "member" / "wal" / f"{name}.wal"
    path.write_bytes(content)
    return path


def test_wal_contains_ids_of_member_and_cluster(data: Path) -> None:
    write(data, metadata(1, 2))
    write(data, metadata(), "0000000000000001-0000000000000007")
    assert wal.identity_in(data / "member") == f"{dotted(MEMBER)} {dotted(CLUSTER)}"


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"\x01",
        bytes(4096),
        b"\xff" * 4096,
        frame(record(4, b"")),
        STATE * 20 + metadata(),
        frame(record(1, b"\x18\x01")),
        frame(record(1, b"\x08\x01\x18\x01")),
        frame(b"\x22\x01\x01"),
        metadata()[:-9],
    ],
)
def test_invalid_wal_has_no_identity(data: Path, content: bytes) -> None:
    write(data, content)
    assert wal.identity_in(data / "member") == ""


def test_missing_wal_has_no_identity_and_no_entries(tmp_path: Path) -> None:
    assert wal.identity_in(tmp_path / "member") == ""
    assert wal.read_outline(tmp_path).last == 0
    assert wal.highest_entry(tmp_path) == 0


@pytest.mark.parametrize(
    ("content", "last"),
    [
        (metadata(), 0),
        (metadata() + entry(1), 1),
        (metadata() + entry(1) + STATE + entry(300) + STATE, 300),
        # An entry that replaces a later one that was never committed.
        (metadata() + entry(9) + entry(8), 8),
        (metadata() + entry(5, bytes(100_000)) + entry(6), 6),
        # The data of the entry looks like fields.
        (metadata() + entry(7, b"\x18\x63" * 30), 7),
        (metadata() + entry(5) + bytes(4096), 5),
        (metadata() + entry(5) + bytes(8) + entry(6), 5),
        (metadata() + entry(5) + entry(6)[:-30], 5),
        (metadata() + entry(5) + b"\xff" * 50, 5),
    ],
)
def test_last_entry_of_wal_segment(data: Path, content: bytes, last: int) -> None:
    write(data, content)
    assert wal.read_outline(data).last == last


def test_highest_entry_comes_from_last_segment_or_snapshot(data: Path) -> None:
    write(data, entry(4000))
    assert wal.highest_entry(data) == 4000
    write(data, entry(40), "0000000000000001-0000000000000010")
    assert wal.highest_entry(data) == 40
    (data / "member" / "snap").mkdir()
    (data / "member" / "snap" / f"{2:016x}-{0x50:016x}.snap").touch()
    (data / "member" / "snap" / f"{2:016x}-{0x99:016x}.broken").touch()
    assert wal.highest_entry(data) == 0x50


@pytest.fixture
def paths(data: Path, monkeypatch: pytest.MonkeyPatch) -> Paths:
    monkeypatch.setattr(Paths, "etc", data)
    return Paths("etcd")


@pytest.mark.parametrize(
    ("recorded", "is_another"),
    [
        ((MEMBER, CLUSTER), False),
        ((5, CLUSTER), True),
        ((5, 6), False),
        ((MEMBER, 6), False),
        (None, False),
    ],
)
def test_data_of_another_member_of_the_same_cluster_is_detected(
    data: Path, paths: Paths, recorded: tuple[int, int] | None, is_another: bool
) -> None:
    write(data, metadata())
    if recorded:
        paths.identity.write_text(" ".join(map(dotted, recorded)) + "\n")
    assert wal.is_data_of_another_member(node_state.read(paths), data) is is_another


def test_data_without_wal_belongs_to_no_other_member(data: Path, paths: Paths) -> None:
    paths.identity.write_text(f"{dotted(5)} {dotted(CLUSTER)}\n")
    assert not wal.is_data_of_another_member(node_state.read(paths), data)


def test_a_wal_without_files_cannot_be_replayed(data: Path) -> None:
    assert not wal.can_replay_from(data / "member", 0)
    write(data, metadata(MEMBER, CLUSTER) + STATE)
    assert wal.can_replay_from(data / "member", 0)
