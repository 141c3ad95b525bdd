"""Installing and removing the timer for backups."""

from __future__ import annotations

import errno
import json
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.backup import plain_shares, trial
from etcd_component.agent.backup.directory_store import DirectoryStore
from etcd_component.agent.commands import NODE
from etcd_component.agent.member.units import services
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.options import RemovableOptions
from etcd_component.agent.system import mounts, packages, process, systemd
from etcd_component.agent.system.waits import Waits
from etcd_component.model import Backup, BackupTarget
from etcd_component.render.backup import settings
from etcd_component.shared.backups import backup_directory
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.backups.stores import Locked, StoreError
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine import monitor_paths as monitor
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.fake_machine import Machine, machine
from tests.unit.helpers.program.recording import cluster

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["machine"]

FEWEST = {"last": 1, "hourly": 0, "daily": 0, "weekly": 0}


@pytest.fixture(autouse=True)
def trials(machine, tmp_path, monkeypatch):
    """The unit of each trial. Its command runs in this process, without a sandbox."""
    started = []

    def systemctl(*arguments):
        if arguments == ("restart", "etcd_backup_trial.service"):
            started.append((tmp_path / arguments[1]).read_text())
            trial.run(
                Run(
                    NODE, "backup-trial", NODE.commands["backup-trial"], RemovableOptions(), Waits()
                )
            )
        return machine.systemctl(*arguments)

    monkeypatch.setattr(systemd, "systemctl", systemctl)
    monkeypatch.setattr(paths, "UNITS", tmp_path)
    monkeypatch.setattr(trial, "RUNTIME_UNITS", tmp_path)
    monkeypatch.setattr(monitor, "REAL_DATA", tmp_path / "real-data")
    monkeypatch.setattr(backup_directory, "UNUSABLE", {f"{tmp_path}/home": "which is hidden"})
    return started


def configure(stdin: str, *, remove: bool = False) -> None:
    command, options = "backup-config", RemovableOptions(remove=remove)
    services.run(Run(NODE, command, NODE.commands[command], options, Waits(), _read=[stdin]))


def settings_for(directory: Path) -> str:
    target = BackupTarget("mounted", "directory", {"directory": str(directory)})
    model = cluster(3)
    return settings(model, Backup(targets=(target,)), model.instances[0], "owner", "secret")


def test_a_share_that_must_be_local_gets_no_timer(machine, tmp_path, monkeypatch):
    machine.configure()
    monkeypatch.setattr(plain_shares, "_find_remote_type", lambda _: "nfs4")
    marked = json.loads(settings_for(tmp_path / "share")) | {"local_only": [f"{tmp_path}/share"]}
    with pytest.raises(Refusal, match="is on a network share"):
        configure(json.dumps(marked))
    assert not machine.paths.backup_settings.exists()
    assert not (tmp_path / "share").exists()


def test_backup_timer_is_installed_and_removed(machine: Machine, tmp_path: Path) -> None:
    machine.configure()
    configure(settings_for(tmp_path / "backups"))
    service = (tmp_path / "etcd_backup.service").read_text()
    assert f"\nReadWritePaths=-{tmp_path}/backups\n" in service
    assert "\nExecStart=/usr/local/sbin/etcd-node backup --scheduled --cluster etcd\n" in service
    assert "\nOnUnitActiveSec=300s\n" in (tmp_path / "etcd_backup.timer").read_text()
    assert machine.paths.backup_settings.stat().st_mode & 0o777 == 0o600
    assert ("restart", "etcd_backup.timer") in machine.systemctl_calls

    configure("", remove=True)
    assert [*tmp_path.glob("etcd_backup.*")] == []
    assert not machine.paths.backup_settings.exists()


@pytest.mark.parametrize(
    ("change", "unit", "is_tried"),
    [
        ({"voters": 5, "rank": 1}, {}, False),
        ({}, {}, True),
        ({"voters": 5, "every": 7200}, {}, True),
        ({"voters": 5}, {"active": "inactive"}, True),
        ({"voters": 5}, {"enabled": False}, True),
        ({"voters": 5}, {"needs_reload": True}, True),
    ],
)
def test_other_voters_alone_leave_a_running_timer_as_it_is(machine, trials, change, unit, is_tried):
    machine.configure()
    first = settings_for(machine.root / "backups")
    configure(first)
    machine.unit = replace(machine.unit, **{"active": "active", "enabled": True, **unit})
    machine.systemctl_calls.clear()
    second = json.dumps(json.loads(first) | change)
    configure(second)
    assert machine.paths.backup_settings.read_text() == second
    assert (len(trials), bool(machine.systemctl_calls)) == (1 + is_tried, is_tried)


def test_invalid_backup_settings_change_nothing(machine: Machine, tmp_path: Path) -> None:
    machine.configure()
    (tmp_path / "file").touch()
    with pytest.raises(Refusal, match="backups were not changed: target mounted: "):
        configure(settings_for(tmp_path / "file"))
    document = json.loads(settings_for(tmp_path))
    with pytest.raises(Refusal, match="cannot be used"):
        configure(json.dumps({**document, "schema": 2}))
    assert not machine.paths.backup_settings.exists()


@pytest.mark.parametrize(
    ("place", "reason"),
    [("home", "hidden"), ("other", "directory of other-1"), ("metrics", "of the monitor")],
)
def test_a_link_into_an_unusable_directory_is_refused(machine, tmp_path, place, reason):
    machine.configure()
    machine.write(Paths("other").claim, f"name=other-1\nreal-data={tmp_path}/other\n")
    machine.write(monitor.REAL_DATA, f"{tmp_path}/metrics\n")
    (tmp_path / place).mkdir()
    (tmp_path / "link").symlink_to(place)
    (tmp_path / place / "out").symlink_to(tmp_path)
    for directory in ("link/backups", "link/out/backups"):
        with pytest.raises(Refusal, match=f"leads into {tmp_path}/{place}, .*{reason}"):
            configure(settings_for(tmp_path / directory))
        assert not (tmp_path / directory).exists()


def test_the_trial_has_the_sandbox_of_the_service_and_leaves_nothing(machine, tmp_path, trials):
    machine.configure()
    drop_in = tmp_path / "override.conf"
    drop_in.write_text("[Service]\nExecStartPost=/bin/notify \\\n  all-is-well\nPrivateNetwork=yes")
    machine.unit = replace(machine.unit, drop_ins=(str(drop_in),))
    configure(settings_for(tmp_path / "backups"))
    (unit,) = trials
    service = (tmp_path / "etcd_backup.service").read_text()
    (missing,) = set(service.splitlines()) - set(unit.splitlines())
    assert missing.startswith("ExecStart=")
    assert "\nPrivateNetwork=yes\n" in unit
    assert "all-is-well" not in unit
    assert [*tmp_path.glob("backups/*"), *tmp_path.rglob("*trial*")] == []


def raising(error):
    def method(*_):
        raise error

    return method


@pytest.mark.parametrize(
    ("method", "behaviour", "message"),
    [
        ("files", lambda _: {}, "sandbox of the backup service hides"),
        ("put", raising(StoreError("read-only")), "read-only"),
        ("get", raising(StoreError("write-only")), "write-only"),
        ("get", lambda _, __, copy: copy.touch(), "other content"),
        ("remove", raising(StoreError("append-only")), "could not be deleted: append-only"),
    ],
)
def test_a_target_that_fails_its_trial_is_refused(machine, monkeypatch, method, behaviour, message):
    machine.configure()
    monkeypatch.setattr(DirectoryStore, method, behaviour)
    with pytest.raises(Refusal, match=f"target mounted: .*{message}"):
        configure(settings_for(machine.root / "backups"))
    assert not machine.paths.backup_settings.exists()


def test_a_target_that_is_not_pruned_need_not_allow_deleting(machine, monkeypatch, capsys):
    machine.configure()
    monkeypatch.setattr(DirectoryStore, "remove", raising(StoreError("append-only")))
    document = json.loads(settings_for(machine.root / "backups"))
    document["targets"]["mounted"]["prune"] = False
    configure(json.dumps(document))
    assert "append-only" not in capsys.readouterr().out
    assert machine.paths.backup_settings.exists()


@pytest.mark.parametrize(("error", "warns"), [(Locked(), False), (StoreError("denied"), True)])
def test_a_bucket_may_forbid_deleting(machine, monkeypatch, capsys, error, warns):
    machine.configure()
    monkeypatch.setattr(trial, "open_store", lambda _: DirectoryStore(machine.root / "bucket"))
    monkeypatch.setattr(DirectoryStore, "remove", raising(error))
    document = json.loads(settings_for(machine.root))
    configure(json.dumps({**document, "targets": {"offsite": {"kind": "s3"}}}))
    assert ("lifecycle rule" in capsys.readouterr().out) is warns


@pytest.mark.parametrize(("prune", "left"), [(True, [1, 4]), (False, [1, 2, 3, 4])])
def test_a_lower_retention_is_applied_before_the_trial(machine, tmp_path, monkeypatch, prune, left):
    machine.configure()
    document = json.loads(settings_for(tmp_path / "backups"))
    document["targets"]["mounted"]["prune"] = prune
    configure(json.dumps(document))
    for taken in range(1, 5):
        name = BackupName(taken * 3600, taken, "etcd", document["stack"])
        for end in (".db", ".json", *([".verified.json"] if taken == 1 else [])):
            (tmp_path / "backups" / f"{name}{end}").touch()
    at_the_trial = []

    def faults(*_):
        at_the_trial.extend(int(file.name.split("-")[2][1:]) for file in tmp_path.glob("*/*.db"))
        return []

    monkeypatch.setattr(trial, "find_faults", faults)
    configure(json.dumps(document | {"keep": FEWEST, "every": 7200}))
    assert sorted(at_the_trial) == left


def test_a_retention_alone_is_accepted_by_a_target_that_stays_full(machine, tmp_path, monkeypatch):
    machine.configure()
    document = json.loads(settings_for(tmp_path / "backups"))
    configure(json.dumps(document))
    machine.unit = replace(machine.unit, active="active", enabled=True)
    monkeypatch.setattr(trial, "find_faults", lambda *_: ["No space left on device"])
    configure(json.dumps(document | {"keep": FEWEST}))
    assert json.loads(machine.paths.backup_settings.read_text())["keep"] == FEWEST


def test_a_refused_target_leaves_the_backups_that_its_edit_would_prune(
    machine, tmp_path, monkeypatch
):
    machine.configure()
    document = json.loads(settings_for(tmp_path / "backups"))
    configure(json.dumps(document))
    for taken in range(1, 5):
        name = BackupName(taken * 3600, taken, "etcd", document["stack"])
        for end in (".db", ".json"):
            (tmp_path / "backups" / f"{name}{end}").touch()
    monkeypatch.setattr(trial, "find_faults", lambda *_: ["target offsite: access denied"])
    targets = document["targets"] | {"offsite": {"kind": "s3"}}
    with pytest.raises(Refusal, match="backups were not changed"):
        configure(json.dumps(document | {"keep": FEWEST, "targets": targets}))
    assert len([*tmp_path.glob("backups/*.db")]) == 4


def test_another_stack_does_not_prune_before_its_trial(machine, tmp_path):
    machine.configure()
    document = json.loads(settings_for(tmp_path / "backups"))
    configure(json.dumps(document))
    for taken in (1, 2):
        for end in (".db", ".json"):
            (tmp_path / "backups" / f"{BackupName(taken, 1, 'etcd', 'ffffffff')}{end}").touch()
    configure(json.dumps(document | {"keep": FEWEST, "stack": "ffffffff"}))
    assert len([*tmp_path.glob("backups/*.db")]) == 2


def test_an_adoption_that_is_given_up_leaves_the_former_stack_its_backups(machine, tmp_path):
    machine.configure()
    configure(settings_for(tmp_path / "backups"))
    machine.paths.former_stack.write_text("{}")
    configure("", remove=True)
    assert machine.paths.backup_settings.exists()
    assert (tmp_path / "etcd_backup.timer").exists()


def is_refused(machine, message, **changes):
    """Whether the first settings of a machine are refused so, and leave no timer."""
    machine.configure()
    document = json.loads(settings_for(machine.root / "backups")) | changes
    with pytest.raises(Refusal, match=message):
        configure(json.dumps(document))
    return not (machine.paths.backup_settings.exists() or any(machine.root.glob("*.timer")))


def test_a_backup_service_of_somebody_else_is_not_replaced(machine, tmp_path):
    (tmp_path / "etcd_backup.service").write_text("theirs")
    assert is_refused(machine, "was not created by etcd-node")
    assert (tmp_path / "etcd_backup.service").read_text() == "theirs"


def test_a_service_that_does_not_start_is_refused(machine, monkeypatch):
    monkeypatch.setattr(systemd, "journal", lambda *_: "")
    machine.failing_command = "restart"
    assert is_refused(machine, "a trial run of etcd_backup.service failed")


def test_no_directory_is_created_in_the_place_of_a_missing_disk(machine, monkeypatch):
    machine.write(machine.root / "fstab", f"/dev/vdb {machine.root}/backups ext4 nofail\n")
    monkeypatch.setattr(mounts, "FSTAB", machine.root / "fstab")
    assert is_refused(machine, "target mounted: .*it is not mounted")
    assert not (machine.root / "backups").exists()


def test_encrypted_backups_need_age_but_not_its_package(machine, monkeypatch):
    monkeypatch.setattr(packages, "install", lambda _: process.Done(1, "", "no such package"))
    monkeypatch.setattr(process, "exists", lambda _: False)
    assert is_refused(machine, "its package cannot be installed", recipients=["age1own"])
    monkeypatch.setattr(process, "exists", lambda _: True)
    document = json.loads(settings_for(machine.root / "backups"))
    configure(json.dumps(document | {"recipients": ["age1own"]}))
    assert machine.paths.backup_settings.exists()


def test_a_read_only_directory_is_refused(machine, monkeypatch):
    monkeypatch.setattr("pathlib.Path.touch", raising(OSError(errno.EROFS, "Read-only")))
    assert is_refused(machine, "backups is not writable: Read-only")


def test_an_edit_that_keeps_the_retention_prunes_nothing(machine, tmp_path):
    machine.configure()
    document = json.loads(settings_for(tmp_path / "backups")) | {"keep": FEWEST}
    configure(json.dumps(document))
    for taken in range(1, 5):
        name = BackupName(taken * 3600, taken, "etcd", document["stack"])
        for end in (".db", ".json"):
            (tmp_path / "backups" / f"{name}{end}").touch()
    configure(json.dumps(document | {"every": 7200}))
    assert len([*tmp_path.glob("backups/*.db")]) == 4


def test_backups_without_encryption_install_no_package(machine, monkeypatch):
    monkeypatch.setattr(packages, "install", lambda name: pytest.fail(f"{name} is installed"))
    monkeypatch.setattr(process, "exists", lambda _: False)
    machine.configure()
    configure(settings_for(machine.root / "backups"))
    assert machine.paths.backup_settings.exists()


def test_a_lower_retention_prunes_nothing_if_a_directory_in_use_is_refused(machine, tmp_path):
    machine.configure()
    document = json.loads(settings_for(tmp_path / "backups"))
    second = tmp_path / "second"
    document["targets"]["second"] = document["targets"]["mounted"] | {"directory": str(second)}
    configure(json.dumps(document))
    for taken in range(1, 5):
        name = BackupName(taken * 3600, taken, "etcd", document["stack"])
        for end in (".db", ".json"):
            (tmp_path / "backups" / f"{name}{end}").touch()
    second.symlink_to(second.rename(tmp_path / "home"))
    with pytest.raises(Refusal, match="backups were not changed: target second"):
        configure(json.dumps(document | {"keep": FEWEST}))
    assert len([*tmp_path.glob("backups/*.db")]) == 4
