"""The snapshot before an upgrade: when it is due, and that an incomplete one is rejected."""

from __future__ import annotations

import base64
import hashlib
import time
from dataclasses import replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.decide.snapshot import LeaderSeen, is_due, list_outdated
from etcd_component.agent.etcd import snapshot_file
from etcd_component.agent.etcd.snapshot_file import receive
from etcd_component.agent.runtime import markers
from etcd_component.agent.system.process import Done
from etcd_component.agent.system.waits import Waits
from etcd_component.agent.upgrade import snapshot
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ApiError, ConnectionLost, UnexpectedAnswer
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_machine import Machine, machine

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

__all__ = ["machine"]

NOW = LeaderSeen("3.7.3", 2, 5, 10_000.0)


@pytest.mark.parametrize(
    ("recorded", "due"),
    [
        (None, True),
        (NOW, False),
        (replace(NOW, at=10_000.0 - 899), False),
        (replace(NOW, at=10_000.0 - 900), True),
        # A record from the future is ignored, as the clock was set back.
        (replace(NOW, at=10_001.0), True),
        (replace(NOW, leader=3), True),
        (replace(NOW, term=6), True),
        (replace(NOW, version="3.7.2"), True),
    ],
)
def test_snapshot_is_due_unless_same_leader_was_recorded_recently(
    recorded: LeaderSeen | None, due: bool
) -> None:
    assert is_due(recorded, NOW) is due


def test_leader_record_is_parsed_from_its_text() -> None:
    assert str(NOW) == "3.7.3 2 5 10000"
    assert LeaderSeen.parse(f"{NOW}\n") == NOW


@pytest.mark.parametrize("text", ["", "3.7.3", "3.7.3 2 5", "3.7.3 2 x 10000", "3.7.3 1 2 3 4"])
def test_unreadable_leader_record_is_ignored(text: str) -> None:
    assert LeaderSeen.parse(text) is None


def test_newest_three_snapshots_are_kept() -> None:
    assert list_outdated([(1, "a"), (4, "d"), (2, "b"), (3, "c"), (5, "e")]) == ["b", "a"]
    assert list_outdated([(1, "a"), (2, "b"), (3, "c")]) == []


# ---- the file


def pieces(content: bytes, size: int) -> list[dict[str, Any]]:
    return [
        {"remaining_bytes": "1", "blob": base64.b64encode(content[start : start + size]).decode()}
        for start in range(0, len(content), size)
    ]


DATA = bytes(range(256)) * 40
SNAPSHOT = DATA + hashlib.sha256(DATA).digest()


def write(records: Any, path: Path) -> bool:
    connection: Any = SimpleNamespace(stream=lambda *_: records)
    return receive(connection, "token", path, "etcd-1", len(SNAPSHOT), 1)


@pytest.mark.parametrize("size", [1, 7, 31, 32, 33, 1000, len(DATA), len(SNAPSHOT)])
def test_complete_snapshot_is_written_unchanged(tmp_path: Path, size: int) -> None:
    part = tmp_path / "part"
    part.write_bytes(b"of a run before, which was longer" * 1000)
    assert write([*pieces(SNAPSHOT, size), {"remaining_bytes": "0"}], part)
    assert part.read_bytes() == SNAPSHOT


@pytest.mark.parametrize(
    "content",
    [
        b"",
        SNAPSHOT[:-1],
        SNAPSHOT[1:],
        DATA,
        SNAPSHOT[:100] + b"?" + SNAPSHOT[101:],
        SNAPSHOT[:-1] + b"?",
        # The checksum of an empty database, which no member has.
        hashlib.sha256(b"").digest(),
    ],
)
def test_incomplete_snapshot_is_rejected(tmp_path: Path, content: bytes) -> None:
    assert not write(pieces(content, 1000), tmp_path / "part")


def test_snapshot_file_is_readable_by_root_only(tmp_path: Path) -> None:
    write(pieces(SNAPSHOT, 1000), tmp_path / "part")
    assert (tmp_path / "part").stat().st_mode & 0o777 == 0o600


def test_snapshot_is_not_written_through_a_symlink(tmp_path: Path) -> None:
    (tmp_path / "part").symlink_to(tmp_path / "elsewhere")
    with pytest.raises(OSError, match="symbolic"):
        write(pieces(SNAPSHOT, 1000), tmp_path / "part")
    assert not (tmp_path / "elsewhere").exists()


def interrupted_stream() -> Iterator[dict[str, Any]]:
    yield from pieces(SNAPSHOT, 1000)[:3]
    raise ConnectionLost("the connection was closed before an answer came")


@pytest.mark.parametrize(
    ("records", "error"),
    [(interrupted_stream(), ConnectionLost), ([{"blob": "n?"}], UnexpectedAnswer)],
)
def test_interrupted_or_invalid_stream_raises_an_error(
    tmp_path: Path, records: Any, error: type[ApiError]
) -> None:
    with pytest.raises(error):
        write(records, tmp_path / "part")


# ---- saving it


def save(machine: Machine, monkeypatch: pytest.MonkeyPatch, records: Any) -> None:
    monkeypatch.setattr(snapshot, "SNAPSHOTS", machine.paths.snapshots.parent)
    client = SimpleNamespace(connection=lambda _: SimpleNamespace(stream=lambda *_: records))
    session: Any = SimpleNamespace(endpoint="url", waits=Waits(), client=client, token_at=str)
    snapshot.save(
        session, machine.paths, "etcd-1", "upgrade", "before-3.7.3-from-3.6.16.db", len(SNAPSHOT)
    )


def test_only_own_snapshots_are_pruned(machine, monkeypatch):
    theirs = ["before-maintenance.db", "before-maintenance.db.part"]
    ours = [f"before-3.6.{patch}-from-3.5.35.db" for patch in range(4)]
    for name in (*theirs, *ours, "before-adoption.db.part"):
        machine.write(machine.paths.snapshots / name, "data")
    save(machine, monkeypatch, pieces(SNAPSHOT, 1000))
    kept = {path.name for path in machine.paths.snapshots.iterdir()}
    assert kept == {*theirs, *ours[2:], "before-3.7.3-from-3.6.16.db"}


def test_only_the_complete_snapshot_stays(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    save(machine, monkeypatch, pieces(SNAPSHOT, 1000))
    kept = {path.name: path.read_bytes() for path in machine.paths.snapshots.iterdir()}
    assert kept == {"before-3.7.3-from-3.6.16.db": SNAPSHOT}


@pytest.mark.parametrize(
    ("records", "reason"),
    [
        (pieces(DATA, 1000), "its checksum does not match its contents"),
        (interrupted_stream(), "the connection was closed before an answer came"),
    ],
)
def test_incomplete_snapshot_is_refused_and_leaves_no_file(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, records: Any, reason: str
) -> None:
    with pytest.raises(Refusal) as refused:
        save(machine, monkeypatch, records)
    assert str(refused.value) == (
        f"the snapshot before the upgrade was not received completely from url: {reason}. No"
        " changes were made; it is safe to run this again"
    )
    assert not any(machine.paths.snapshots.iterdir())


# ---- the rollout


@pytest.fixture
def upgrade(etcd):
    """3.7.3 is installed, and no member runs it yet."""
    etcd.install("3.7.3")
    return etcd


def test_no_second_snapshot_is_taken_under_the_same_leader(upgrade):
    markers.note_leader(upgrade.paths, str(LeaderSeen("3.7.3", upgrade.leader, 0, time.time())))
    assert upgrade.run("rollout", version="3.7.3").restarted
    assert not upgrade.paths.snapshots.exists()


def test_no_member_is_upgraded_without_a_snapshot_from_the_leader(upgrade, monkeypatch):
    monkeypatch.setattr(Connection, "stream", lambda *_: interrupted_stream())
    upgrade.refuses("rollout", "completely from https://10.0.0.2:2379", version="3.7.3")


@pytest.mark.parametrize(
    ("stderr", "details"),
    [
        ("panic: bad page\ngoroutine 1\n", "it is damaged (etcdutl crashed: bad page)"),
        ("a log line\nError: invalid database.\n", "Error: invalid database"),
        ("", "etcdutl reports nothing about it"),
    ],
)
def test_no_member_is_upgraded_with_an_unreadable_snapshot(
    joined, upgrade, monkeypatch, stderr, details
):
    monkeypatch.setattr(snapshot_file, "run", lambda *_: Done(1, "", stderr))
    with pytest.raises(Refusal, match="etcdutl cannot read the snapshot") as refused:
        upgrade.run("rollout", version="3.7.3")
    assert refused.value.details == details
    assert upgrade.changes == []
    assert not any(upgrade.paths.snapshots.iterdir())
