"""What a node finds on its disks, and which space the members on them keep."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from etcd_component.agent.install import final_snapshot
from etcd_component.agent.probes import crash
from etcd_component.agent.runtime import disks
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, systemd
from etcd_component.agent.system.host import Mount
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.etcd import databases

__all__ = ["machine"]

MIB = 1 << 20


def sparse(file, mib):
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("wb") as stream:
        stream.truncate(mib * MIB)


@pytest.fixture
def instance(machine, tmp_path, monkeypatch):
    """A member with 10 MiB, and one of another cluster with 20. `elsewhere` is another disk."""
    machine.configure()
    sparse(tmp_path / "data/member/snap/db", 10)
    machine.write(Paths("other").configuration, f"name: other-1\ndata-dir: {tmp_path}/other\n")
    sparse(tmp_path / "other/member/snap/db", 20)
    mounts = [
        Mount("/", "ext4", frozenset(), "8:1"),
        Mount(f"{tmp_path}/elsewhere", "xfs", frozenset(), "8:2"),
        Mount(f"{tmp_path}/bound", "ext4", frozenset(), "8:1"),
    ]
    monkeypatch.setattr(host, "mounts", lambda *_: mounts)
    monkeypatch.setattr(host, "size_bytes", lambda _: 1024 * MIB)
    monkeypatch.setattr(host, "free_mib", lambda _: 0)
    return Instance.load(machine.paths)


@pytest.mark.parametrize(
    ("directory", "stays", "needed"),
    [("work", False, 257), ("work", True, 287), ("bound", True, 287), ("elsewhere", True, 65)],
)
def test_a_file_leaves_room_for_all_members_on_its_disk(
    instance, tmp_path, monkeypatch, directory, stays, needed
):
    monkeypatch.setattr(host, "free_mib", lambda _: needed)
    disks.require_space("it", tmp_path / directory, MIB, stays=stays)
    monkeypatch.setattr(host, "free_mib", lambda _: needed - 1)
    with pytest.raises(Refusal, match=f"it needs {needed} MiB"):
        disks.require_space("it", tmp_path / directory, MIB, stays=stays)


def test_a_final_snapshot_leaves_room_for_the_member_of_another_cluster(instance):
    with pytest.raises(Refusal, match=f"the final snapshot needs {10 + 128 + 20} MiB"):
        final_snapshot.require_space(instance.paths, instance.data / "member/snap/db")


def test_the_space_that_etcd_allocates_ahead_is_no_part_of_a_backup(instance, tmp_path):
    file, content = instance.data / "member/snap/db", databases.database()
    file.write_bytes(content + bytes(16 * MIB))
    settings = SimpleNamespace(directories={"a": tmp_path / "a"}, targets={"a": {}}, keep=None)
    assert disks.observe(instance, instance.data, settings).backups.each == len(content)
    with pytest.raises(Refusal, match="the final snapshot needs 148 MiB"):
        final_snapshot.require_space(instance.paths, file)


def test_a_disk_without_a_target_has_no_backups(instance, tmp_path):
    other = tmp_path / "elsewhere"
    other.mkdir()
    settings = SimpleNamespace(directories={"a": other}, targets={"a": {}}, keep=None)
    assert disks.observe(instance, other, settings).backups is not None
    assert disks.observe(instance, instance.data, settings).backups is None


def test_a_full_disk_explains_a_crash_whatever_the_log_says(instance, machine, monkeypatch):
    for label in ("attempt", "before-rejoin", "before-restore", "left", "removed"):
        sparse(instance.data / f"member.{label}-1/snap/db", 6)
    monkeypatch.setattr(disks, "FINAL_SNAPSHOTS", Path(machine.root, "final"))
    monkeypatch.setattr(systemd, "journal", lambda *_, **__: "panic: wal: crc mismatch\n")
    full = crash.observe(instance, machine.unit)
    assert full.kind == crash.MACHINE
    assert str(full).replace(str(machine.root), "") == (
        "does not run: its data disk is full: / (0 B of 1.0 GiB free; kept copies of the data in"
        " /data/member.*: 30 MiB, etcd's data in /other/member: 20 MiB, etcd's data in"
        " /data/member: 10 MiB); free at least 350 MiB on the disk /, but delete nothing in"
        " /data/member (see `etcd-cluster help full-disk`)"
    )
    monkeypatch.setattr(host, "free_mib", lambda _: 128)
    assert crash.observe(instance, machine.unit).kind == crash.DATA
    monkeypatch.setattr(host, "has_inodes", lambda _: False)
    assert (
        "out of inodes: / (128 MiB of 1.0 GiB free, no inodes;"
        in crash.observe(instance, machine.unit).text
    )
