"""An uninstall keeps the backups, and says where they are and how to delete them."""

import dataclasses
import re
import subprocess

import pytest

from etcd_component.agent import commands
from etcd_component.agent.backup import schedule
from etcd_component.agent.install import removal, uninstall
from etcd_component.agent.runtime import disks, frame
from etcd_component.agent.runtime.options import UninstallOptions
from etcd_component.agent.system import host
from etcd_component.agent.system.waits import Waits
from etcd_component.model import Backup, BackupTarget
from etcd_component.render.backup import settings
from etcd_component.shared.backups.backup_names import BackupName, stack_of
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.installed import member
from tests.unit.helpers.model.models import THREE, etcd

__all__ = ["member"]

OWN = BackupName(1800000000, 5, "etcd", stack_of("owner"))
OTHERS = {
    f"{dataclasses.replace(OWN, **other)}.db"
    for other in ({"stack": stack_of("another")}, {"cluster": "etcd-20270101"})
}


@pytest.fixture
def directory(member):
    directory = member.root / "my backups"
    for name in (f"{OWN}.db", f"{OWN}.json", *OTHERS):
        member.write(directory / name, "x")
    member.write(host.PROC / "self/mountinfo", "2 1 8:2 / / rw - ext4 vdb rw\n")
    targets = (
        BackupTarget("local", "directory", {"directory": str(directory)}),
        BackupTarget("far", "sftp", {"host": "far", "user": "me", "directory": "/srv"}),
    )
    model = etcd(THREE, backup=Backup(targets=targets))
    document = settings(model, model.settings.backup, model.instances[0], "owner", "secret")
    member.write(member.paths.backup_settings, document)
    member.unit = dataclasses.replace(member.unit, active="inactive", main_pid=0)
    return directory


def run_of(**options):
    chosen = UninstallOptions(remove_data=True, no_final_snapshot=True, **options)
    return frame.Run(commands.NODE, "uninstall", commands.COMMANDS["uninstall"], chosen, Waits())


@pytest.mark.parametrize("timer_goes_first", [False, True])
def test_the_printed_command_deletes_only_this_clusters_backups(
    member, directory, capsys, timer_goes_first
):
    if timer_goes_first:
        schedule.uninstall(member.paths)
        assert "secret" not in member.paths.former_targets.read_text()
    uninstall.run(run_of(yes=True))
    printed = capsys.readouterr().out
    assert f"Backups stay in {directory} on this machine" in printed
    assert "Backups stay in me@far:/srv" in printed
    assert "Other files" not in printed
    assert len([*directory.iterdir()]) == 4
    subprocess.run(["sh", "-c", re.findall("`(find .*?)`", printed)[0]], check=True)
    assert {each.name for each in directory.iterdir()} == OTHERS


def test_a_directory_without_its_backups_is_not_named(directory, capsys):
    for file in directory.glob(f"{OWN}.*"):
        file.unlink()
    uninstall.run(run_of(yes=True))
    assert str(directory) not in capsys.readouterr().out


def test_the_command_for_a_share_comes_with_a_condition(directory, capsys, monkeypatch):
    monkeypatch.setattr(disks, "is_remote", lambda path: path == directory)
    uninstall.run(run_of(yes=True))
    assert "unless other members share" in capsys.readouterr().out


def test_the_confirmation_names_the_backups(directory, capsys):
    with pytest.raises(Refusal, match="To confirm"):
        removal.authorize(run_of())
    assert f"Backups stay in {directory}" in capsys.readouterr().err
