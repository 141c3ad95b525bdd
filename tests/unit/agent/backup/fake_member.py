"""A simulated member that takes backups into stores in memory."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from etcd_component.agent.backup import run as backup
from etcd_component.agent.backup import show
from etcd_component.agent.backup.record import BackupRecord
from etcd_component.agent.commands import NODE
from etcd_component.agent.etcd import snapshot_file
from etcd_component.agent.etcd.snapshot_file import SnapshotContents
from etcd_component.agent.member.installation import software
from etcd_component.agent.member.process.scratch_etcd import NotRestorable
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.options import BackupOptions
from etcd_component.agent.system import host
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.members import Member as ListedMember
from tests.unit.agent.fake_machine import Machine
from tests.unit.agent.memory_store import MemoryStore

HOUR, DAY = 3600, 86400
NOW = 1_797_602_700


@dataclass
class Member:
    """The member, its clock and its targets."""

    machine: Machine
    stores: dict[str, MemoryStore]
    now: float = NOW
    revision: int = 7
    leads: bool = False
    serves: bool = True
    election: int = 0
    """So many questions for its leader come during an election."""
    leader_metric: float | None = None
    """What a patient client reads of `etcd_server_has_leader`."""
    snapshots: int = 0
    fault: str = ""
    """Why a snapshot cannot be restored."""

    def configure(self, **changes: Any) -> None:
        settings: dict[str, Any] = {
            "schema": 1,
            "stack": "0123abcd",
            "every": HOUR,
            "verify_every": DAY,
            "tick": 300,
            "rank": 0,
            "voters": 3,
            "keep": {"last": 2, "hourly": 0, "daily": 0, "weekly": 0},
            "recipients": [],
            "root_password_generation": 1,
            "login": {"name": "etcd-backup", "password": "secret"},
            "targets": {name: {"kind": name} for name in self.stores},
            **changes,
        }
        self.machine.write(self.machine.paths.backup_settings, json.dumps(settings))

    def run(self, *, scheduled: bool = True) -> None:
        options = BackupOptions(scheduled=scheduled)
        backup.run(Run(NODE, "backup", NODE.commands["backup"], options, Waits()))

    # ---- the calls of etcd that a run uses

    def connection(self, _: str) -> Member:
        return self

    log_in = Connection.log_in

    def call(self, method: str, _: Any, token: str = "", seconds: float = 0) -> dict[str, Any]:
        if method == "auth/authenticate":
            return {"token": "token"}
        assert token == "token"
        header = {"cluster_id": "1", "member_id": "2"}
        return {"header": header, "raftAppliedIndex": "3", "dbSize": "9"}

    def members(self, _: str) -> tuple[ListedMember, ...]:
        return (ListedMember(2, "etcd-1", ("https://10.0.0.1:2380",), (), is_learner=False),)

    def members_or_none(self, url: str) -> tuple[ListedMember, ...] | None:
        return self.members(url) if self.serves else None

    def is_leader(self, _: str) -> bool:
        return self.leads

    def has_leader(self, _: str) -> bool:
        self.election -= 1
        return self.serves and self.election < 0

    def metric(self, _: str, __: str) -> float | None:
        return self.leader_metric

    def receive(self, _: Any, token: str, snapshot: Path, *__: Any) -> bool:
        assert token == "token"
        self.snapshots += 1
        snapshot.write_bytes(f"snapshot {self.snapshots}".encode())
        return True

    def verify(self, _: Path, snapshot: Path, revision: int, *__: Any) -> int:
        assert (snapshot.exists(), revision) == (True, self.revision)
        if self.fault:
            raise NotRestorable(self.fault)
        return 5

    @property
    def record(self) -> BackupRecord:
        return BackupRecord.load(self.machine.paths.backup_record)


@pytest.fixture
def member(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> Member:
    machine.configure()
    result = Member(machine, {"one": MemoryStore(), "two": MemoryStore()})
    result.configure()
    for module in (backup, show):
        monkeypatch.setattr(
            module, "open_store", lambda arguments: result.stores[arguments["kind"]]
        )
    monkeypatch.setattr(backup, "EtcdClient", lambda *_: result)
    monkeypatch.setattr(backup, "verify", result.verify)
    monkeypatch.setattr("time.time", lambda: result.now)
    monkeypatch.setattr("os.nice", lambda _: 0)
    monkeypatch.setattr(snapshot_file, "receive", result.receive)
    monkeypatch.setattr(
        snapshot_file, "inspect", lambda *_: SnapshotContents(result.revision, 5, 9, "")
    )
    monkeypatch.setattr(software, "linked_version", lambda _: "3.6.14")
    monkeypatch.setattr(host, "free_mib", lambda _: 1000)
    return result
