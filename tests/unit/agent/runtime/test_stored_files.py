"""Settings that are missing or damaged, and markers that are written or deleted."""

import json

import pytest

from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.instance import Instance
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members.peer import parse_peers
from etcd_component.shared.protocol.backup_settings import BackupSettings


def test_machine_without_a_configuration_has_no_instance(machine):
    with pytest.raises(Refusal, match="this machine has no instance of cluster etcd"):
        Instance.load(machine.paths)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "cluster etcd has no backups on this machine"),
        ('{"schema": 2}', "cannot be read: it has another schema"),
        ('{"schema": 1}', "cannot be read: it lacks a value"),
    ],
)
def test_unusable_settings_of_backups_are_refused(machine, text, message):
    machine.write(machine.paths.backup_settings, text)
    with pytest.raises(Refusal, match=message):
        BackupSettings.load(machine.paths)


def test_members_left_behind_are_recorded_until_there_are_none(machine):
    machine.configure()
    markers.note_left_behind(machine.paths, parse_peers("etcd-2=https://10.0.0.2:2380"))
    assert "https://10.0.0.2:2380" in machine.paths.left_behind.read_text()
    markers.note_left_behind(machine.paths, ())
    assert not machine.paths.left_behind.exists()


def test_former_stack_gets_its_files_back_and_none_of_the_new_one(machine):
    paths = machine.paths
    machine.write(paths.claim, "owner=former\n")
    markers.begin_takeover(paths)
    machine.write(paths.claim, "owner=new\n")
    markers.note_in_use(paths, safeguard=True)
    markers.put_back_files_of_stack(paths, json.loads(paths.former_stack.read_text()))
    assert paths.claim.read_text() == "owner=former\n"
    assert not paths.guard.exists()
