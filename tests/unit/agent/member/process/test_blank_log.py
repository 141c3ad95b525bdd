"""A founder whose WAL never got its first raft state begins again."""

from __future__ import annotations

from pathlib import Path

import pytest

from etcd_component.agent.etcd import wal
from etcd_component.agent.member.process import failed_join
from etcd_component.agent.runtime import node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from tests.unit.agent.fake_machine import Machine, machine
from tests.unit.agent.wal_files import STATE, entry

__all__ = ["machine"]

FIRST = "0000000000000000-0000000000000000.wal"
BLANK = bytes.fromhex(
    "040000000000008408041000000000001e00000000000082080110f2e3d2ad03"
    "1a140897b3e4a88eeca2eb2710fea886ff88a1bbe41200000e00000000000082"
    "080510e7fdcdb20b1a04080010000000"
)
"""What etcd 3.6.16 had written when the power of its machine was cut."""


def write_log(data: Path, content: bytes, name: str = FIRST) -> None:
    (data / "member/wal").mkdir(parents=True, exist_ok=True)
    (data / "member/wal" / name).write_bytes(content + bytes(64))


@pytest.mark.parametrize(
    ("content", "name", "is_blank"),
    [
        (BLANK, FIRST, True),
        (BLANK + entry(1), FIRST, True),
        (BLANK + entry(1) + STATE, FIRST, False),
        (BLANK + STATE, FIRST, False),
        (BLANK, "0000000000000001-0000000000000400.wal", False),
        # What cannot be read may have had votes.
        (BLANK[:56], FIRST, False),
        (b"", FIRST, False),
    ],
)
def test_log_is_blank_until_its_first_state(
    tmp_path: Path, content: bytes, name: str, is_blank: bool
) -> None:
    write_log(tmp_path, content, name)
    assert wal.is_blank(tmp_path) is is_blank


@pytest.mark.parametrize(("at_stop", "stays"), [(BLANK, False), (BLANK + STATE, True)])
def test_log_is_discarded_only_if_it_is_blank_once_etcd_has_stopped(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, at_stop: bytes, stays: bool
) -> None:
    machine.configure("initial-cluster-state: new\n")
    instance = Instance.load(machine.paths)
    write_log(instance.data, BLANK)
    wal.note_identity(machine.paths, node_state.read(machine.paths), instance.data)
    monkeypatch.setattr(systemd, "stop", lambda _: write_log(instance.data, at_stop))
    failed_join.discard_blank(instance)
    assert instance.holds_member is stays
    assert machine.paths.identity.exists() is stays
