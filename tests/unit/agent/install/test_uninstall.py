"""Uninstall removes data only after etcd has stopped."""

from __future__ import annotations

import dataclasses
from pathlib import Path

import pytest

from etcd_component.agent import commands
from etcd_component.agent.install import uninstall
from etcd_component.agent.member import data_directory
from etcd_component.agent.report import exporter
from etcd_component.agent.runtime import frame
from etcd_component.agent.runtime.options import UninstallOptions
from etcd_component.agent.system import locking, mounts
from etcd_component.agent.system.output import Refusal
from etcd_component.agent.system.waits import Waits
from tests.unit.agent.fake_machine import Machine, machine

__all__ = ["machine"]


@pytest.fixture
def member(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> Machine:
    """A machine with a member that runs."""
    units = machine.root / "units"
    monkeypatch.setattr(exporter, "UNITS", units)
    for name in ("_remove_uploads", "_remove_what_is_shared"):
        monkeypatch.setattr(uninstall, name, lambda _: None)
    monkeypatch.setattr(locking, "forget", lambda *_: None)
    machine.configure("membership\n")
    machine.have_data()
    machine.write(machine.paths.unit_file, "# Written by etcd-node\n")
    machine.unit = dataclasses.replace(machine.unit, active="active", main_pid=7)
    return machine


def test_data_of_a_running_member_is_not_removed(member: Machine) -> None:
    member.failing_command = "disable"
    command = commands.COMMANDS["uninstall"]
    options = UninstallOptions(remove_data=True, yes=True)
    with pytest.raises(Refusal, match=r"disable .* etcd\.service` failed"):
        uninstall.run(frame.Run(commands.NODE, "uninstall", command, options, Waits()))
    assert (member.root / "data/member/wal/0.wal").exists()
    assert member.paths.unit_file.exists()


def test_snapshots_on_a_missing_disk_are_reported(member, monkeypatch, capsys):
    monkeypatch.setattr(mounts, "FSTAB", member.root / "fstab")
    member.write(mounts.FSTAB, f"/dev/vdb {member.paths.snapshots} ext4 nofail")
    member.unit = dataclasses.replace(member.unit, active="inactive", main_pid=0)
    command, options = commands.COMMANDS["uninstall"], UninstallOptions(remove_data=True, yes=True)
    uninstall.run(frame.Run(commands.NODE, "uninstall", command, options, Waits()))
    assert f"Any snapshots remain in {member.paths.snapshots}" in capsys.readouterr().out
    assert not (member.root / "data/member").exists()


def test_data_of_a_running_foreign_unit_is_kept(
    member: Machine, capsys: pytest.CaptureFixture[str]
) -> None:
    """The unit file was replaced by one that etcd-node did not create."""
    member.write(member.paths.unit_file, "[Service]\n")
    run = frame.Run(
        commands.NODE,
        "uninstall",
        commands.COMMANDS["uninstall"],
        UninstallOptions(remove_data=True, yes=True),
        Waits(),
    )
    uninstall.run(run)
    assert (member.root / "data/member/wal/0.wal").exists()
    assert (
        "because etcd.service, which was not created by etcd-node, is running"
        in capsys.readouterr().out
    )
    member.unit = dataclasses.replace(member.unit, active="inactive")
    member.configure()
    uninstall.run(run)
    assert list((member.root / "data").iterdir()) == []


@pytest.mark.parametrize("active", ["active", ""])
def test_data_of_a_running_member_is_not_set_aside(member: Machine, active: str) -> None:
    """The same applies if systemd does not report whether it runs."""
    member.failing_command = "stop"
    member.unit = dataclasses.replace(member.unit, active=active, main_pid=7 if active else 0)
    with pytest.raises(Refusal, match=r"could not be stopped|does not report"):
        data_directory.set_aside(Path(member.root / "data"), "etcd.service", "left")
    assert (member.root / "data/member/wal/0.wal").exists()


def test_nothing_is_deleted_in_place_of_a_missing_disk(member, monkeypatch, capsys):
    monkeypatch.setattr(uninstall.mounts, "FSTAB", member.root / "fstab")
    member.write(member.root / "fstab", f"/dev/vdb {member.root}/data ext4 nofail\n")
    member.unit = dataclasses.replace(member.unit, active="inactive", main_pid=0)
    options = UninstallOptions(remove_data=True, no_final_snapshot=True)
    uninstall.run(
        frame.Run(commands.NODE, "uninstall", commands.COMMANDS["uninstall"], options, Waits())
    )
    assert (member.root / "data/member/wal/0.wal").exists()
    assert "/data is not mounted" in capsys.readouterr().out
