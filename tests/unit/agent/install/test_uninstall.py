"""Uninstall removes data only after etcd has stopped."""

from __future__ import annotations

import dataclasses
from pathlib import Path

import pytest

from etcd_component.agent import commands
from etcd_component.agent.backup import verify
from etcd_component.agent.install import uninstall
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.units import unit_names, unit_pin
from etcd_component.agent.runtime import claim_file, frame, node_state
from etcd_component.agent.runtime.options import UninstallOptions
from etcd_component.agent.system import mounts
from etcd_component.agent.system.service_account import COMMENT
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.claims import claim
from tests.unit.agent.fake_cluster import PID, UNIT, VERSION
from tests.unit.agent.fake_machine import Machine
from tests.unit.agent.fake_system import OUR_UNIT, THEIR_UNIT
from tests.unit.agent.installed import member

__all__ = ["member"]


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
    member.unit = dataclasses.replace(member.unit, active=active, main_pid=PID if active else 0)
    with pytest.raises(Refusal, match=r"could not be stopped|does not report"):
        data_directory.set_aside(Path(member.root / "data"), member.paths, "left")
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


# ---- what an uninstall leaves alone

ERASE = "uninstall --owner ours --remove-data --remove-software"


@pytest.mark.parametrize("word", ["leave", "uninstall --remove-data"])
@pytest.mark.parametrize("options", ["", "--yes", "--name etcd-1"])
def test_removal_by_hand_needs_the_name_and_a_confirmation(joined, word, options):
    joined.refuses(f"{word} {options}", "nothing was removed. To confirm")


@pytest.mark.parametrize(
    "leftover", [f"units/{UNIT}", "snapshots/etcd/before-3.6.16-from-3.5.35.db"]
)
def test_leftovers_without_a_claim_are_only_removed_with_a_confirmation(system, leftover):
    system.write(system.root / leftover, OUR_UNIT)
    system.changes_nothing(ERASE)
    system.refuses("uninstall --remove-data", "Nothing was removed")
    system.run("uninstall --remove-data --yes")
    assert not (system.root / leftover).exists()


def test_member_of_another_stack_is_not_uninstalled(joined):
    joined.changes_nothing("uninstall --owner theirs --remove-data")


def test_unit_of_another_tool_is_not_stopped(joined, etcd):
    joined.write(joined.paths.unit_file, THEIR_UNIT)
    joined.run(ERASE)
    assert etcd.changes == []
    assert joined.paths.unit_file.read_text() == THEIR_UNIT


def test_etcd_that_runs_behind_our_unit_file_is_not_stopped(joined, etcd):
    joined.machine.command = ["/usr/bin/etcd"]
    joined.run(ERASE)
    assert etcd.running == etcd.enabled == {UNIT}
    assert not joined.paths.unit_file.exists()


def test_unit_behind_ours_stays_enabled(joined, etcd):
    theirs, link = joined.root / "lib" / UNIT, paths.UNITS / "multi-user.target.wants" / UNIT
    joined.write(theirs, THEIR_UNIT)
    link.parent.mkdir()
    link.symlink_to(theirs)
    joined.run(ERASE)
    assert (etcd.running, etcd.enabled) == (set(), {UNIT})
    assert link.is_symlink()


def test_data_snapshots_programs_and_user_stay_by_default(joined):
    joined.add_user("etcd", COMMENT)
    snapshot = joined.paths.snapshots / "before-3.6.16-from-3.5.35.db"
    joined.write(snapshot, "keys")
    joined.run("uninstall --owner ours")
    assert node_state.holds_member(joined.data)
    assert snapshot.exists()
    assert (paths.VERSIONS / VERSION).exists()
    assert "etcd" in joined.users


def test_a_repeated_uninstall_leaves_the_owner_of_remaining_data(joined):
    joined.add_user("etcd", COMMENT)
    for _ in range(2):
        joined.run("uninstall --owner ours")
    assert "etcd" in joined.users


def test_data_with_a_mount_inside_is_not_deleted(joined, capsys):
    joined.mount(joined.data / "member/wal")
    joined.run(ERASE)
    assert node_state.holds_member(joined.data)
    assert "is mounted there" in capsys.readouterr().out


@pytest.mark.parametrize("is_shared", [True, False])
def test_programs_and_user_stay_for_another_cluster(joined, is_shared):
    joined.add_user("etcd", COMMENT)
    joined.install(paths.PROGRAM)
    if is_shared:
        joined.write(Paths("events").claim, "name=events-1\n")
    joined.run(ERASE)
    assert paths.PROGRAM.exists() is is_shared
    assert (paths.VERSIONS / VERSION).exists() is is_shared
    assert ("etcd" in joined.users) is is_shared


def test_user_etcdctl_and_packages_of_the_machine_stay(joined):
    joined.add_user("etcd", "of a package")
    joined.install(paths.ETCDCTL, "theirs")
    joined.run(ERASE)
    assert "etcd" in joined.users
    assert paths.ETCDCTL.exists()
    assert not joined.has_run("purge")


def test_member_whose_data_stays_is_stopped_cleanly_and_keeps_its_former_files(joined, machine):
    joined.write(joined.paths.former / "etcd.conf", "theirs")
    joined.run("uninstall --owner ours")
    assert "kill" not in [call[0] for call in machine.systemctl_calls]
    assert (joined.paths.former / "etcd.conf").exists()


def test_no_archive_is_deleted_from_a_machine_without_an_instance(system):
    system.write(system.home / "etcd-backup--old.tar.gz", "theirs")
    system.changes_nothing(ERASE)


def test_files_whose_names_only_resemble_ours_are_kept(joined):
    own, home = joined.paths, joined.home
    label = f"etcd-1-{claim_file.read(own).address}"
    ours = [
        home / f"etcd-3.6.16-{label}.tar.gz",
        home / f"etcd-3.6.16-{label}-1-repair-2-restore-3.tar.gz",
        home / f".etcd-node/{label}-restore-1.db",
        own.snapshots / "before-adoption.db.part",
        own.backup_trial / "request",
        verify._tmpfs_path(own.backup_work / "restored") / "db",
        own.etc / "pki-0123456789abcdef/server.key",
    ]
    theirs = [
        home / "etcd-backup-etcd-1-2026-12-28.tar.gz",
        home / "etcd-3.6.16-etcd-1-data.tar.gz",
        home / f"etcd-3.6.16-{label}-20261228.tar.gz",
        home / f"etcd-3.6.16-my-{label}.tar.gz",
        home / ".etcd-node/etcd-1-before-restore-1.db",
        own.snapshots / "before-maintenance.db",
        own.snapshots / "backup/snapshot.db",
        own.etc / "pki-backup/server.key",
        own.etc / "etcd.yaml.20261228",
        own.etc / "as-put.bak",
        paths.VERSIONS / "3.6.16-patched/bin/etcd",
        paths.VERSIONS / ".new-compiled/etcd",
    ]
    for file in (*ours, *theirs):
        joined.write(file, "content")
    joined.run(f"{ERASE} --remove-software")
    assert [file for file in (*ours, *theirs) if file.exists()] == theirs


def test_former_files_stay_on_a_machine_without_an_instance(system):
    system.write(system.paths.former / "etcd.conf", "theirs")
    system.changes_nothing(ERASE)


def test_drop_in_without_a_unit_file_stops_nothing(joined, etcd):
    unit_pin.write(joined.paths, UNIT)
    joined.paths.unit_file.unlink()
    joined.run("uninstall --owner ours")
    assert etcd.changes == []


def test_user_stays_for_an_etcd_that_was_installed_later(joined, etcd):
    joined.add_user("etcd", COMMENT)
    joined.write(joined.paths.unit_file, THEIR_UNIT)
    etcd.running.clear()
    joined.run(ERASE)
    assert not node_state.holds_member(joined.data)
    assert "etcd" in joined.users


def test_pinned_unit_that_runs_another_etcd_stays_enabled(joined, etcd):
    events = Paths("events")
    joined.write(events.claim, "name=events-1\n")
    unit_pin.write(events, UNIT)
    joined.write(joined.paths.unit_file, THEIR_UNIT)
    joined.machine.command = ["/usr/bin/etcd"]
    joined.run("uninstall --cluster events --name events-1 --yes")
    assert etcd.running == etcd.enabled == {UNIT}


def test_former_mask_does_not_replace_the_unit_of_another_tool(joined):
    unit_names._kept_mask(joined.paths).symlink_to("/dev/null")
    joined.write(joined.paths.unit_file, THEIR_UNIT)
    joined.run(ERASE)
    assert joined.paths.unit_file.read_text() == THEIR_UNIT


def test_backups_below_the_data_directory_stay(joined, capsys):
    backup = joined.data / "backups" / f"{BackupName(3600, 7, 'etcd', 'ffffffff')}.db"
    joined.write(backup, "keys")
    joined.run(ERASE)
    assert [*joined.data.rglob("*")] == [backup.parent, backup]
    assert f"The backups in {backup.parent} were kept" in capsys.readouterr().out


def test_programs_that_were_never_installed_are_not_said_to_remain(system, capsys):
    system.run(claim(system))
    system.run("uninstall --owner ours")
    assert "programs remain" not in capsys.readouterr().out
