"""The backup of the data that a restore replaces."""

import errno
import json
from dataclasses import replace
from unittest.mock import Mock

import pytest

from etcd_component.agent.backup import encryption, plain_shares
from etcd_component.agent.commands import NODE
from etcd_component.agent.restore import former_cluster, last_backup
from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import LastBackupOptions
from etcd_component.agent.system import host
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.members import Member
from etcd_component.shared.backups.manifest import Manifest
from etcd_component.shared.io.output import Refusal, refuse
from etcd_component.shared.protocol.backup_settings import BackupSettings
from tests.unit.agent.backup.fake_member import member
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.etcd import databases

__all__ = ["machine", "member"]


@pytest.fixture
def back_up(member, monkeypatch):
    """Runs the command on etcd-1, which is down and has no settings; returns the manifests."""
    paths = member.machine.paths
    known = {"settings": paths.backup_settings.read_text(), "logins": '{"name": "root"}'}
    paths.backup_settings.unlink()
    databases.write_member(Instance.load(paths).real / "member")
    monkeypatch.setattr(last_backup, "EtcdClient", lambda *_: member)
    monkeypatch.setattr(
        former_cluster, "find_running_members", lambda *_: [Member(2, "etcd-2", ("p",), ("c",))]
    )
    monkeypatch.setattr("time.sleep", lambda seconds: setattr(member, "now", member.now + seconds))

    def run(seed="etcd-1"):
        word, options = "backup-replaced", LastBackupOptions(number=1, seed=seed)
        stdin = [json.dumps(known)]
        last_backup.run(Run(NODE, word, NODE.commands[word], options, Waits(), _read=stdin))
        contents = member.stores["one"].contents
        return [Manifest.parse(contents[name]) for name in contents if name.endswith("abcd.json")]

    return run


def test_the_seed_backs_up_any_member_that_serves_and_prunes_nothing(back_up):
    assert back_up(seed="etcd-2") == []
    for count in (1, 2, 3, 4):
        manifests = back_up()
        assert len(manifests) == count
    assert {(each.member, each.before_restore) for each in manifests} == {("etcd-2", True)}


@pytest.mark.parametrize("seed", ["etcd-1", "etcd-2"])
def test_without_a_quorum_each_member_stores_its_file(member, back_up, seed):
    member.serves = False
    assert [manifest.member for manifest in back_up(seed)] == ["etcd-1"]
    assert databases.snapshot() in member.stores["one"].contents.values()


def test_no_backup_goes_to_a_share_that_must_be_local(member, back_up, monkeypatch):
    monkeypatch.setattr(plain_shares, "require_local", lambda *_: refuse("it is on a share"))
    with pytest.raises(Refusal, match="it is on a share"):
        back_up()
    assert not member.stores["one"].contents


def test_a_cluster_that_serves_is_not_replaced_without_a_backup(member, back_up, capsys):
    member.stores["two"].error = "it is full"
    assert back_up()
    member.stores["one"].error = "it is full"
    with pytest.raises(Refusal, match=r"it is full.*skip_backup: true"):
        back_up()
    member.serves = False
    back_up()
    assert "warning: etcd-1: the current data cannot be backed up" in capsys.readouterr().out


def test_the_restored_data_is_not_taken_for_the_former_data(member, back_up):
    markers.note_restore_done(member.machine.paths, 1)
    assert back_up() == []


def test_a_node_that_cannot_install_age_does_not_prolong_an_outage(member, back_up, monkeypatch):
    parse = BackupSettings.parse
    monkeypatch.setattr(
        BackupSettings, "parse", lambda text: replace(parse(text), recipients=["a"])
    )
    monkeypatch.setattr(encryption, "ensure_installed", lambda: refuse("age cannot be installed"))
    with pytest.raises(Refusal, match=r"age cannot be installed.*skip_backup: true"):
        back_up()
    member.serves = False
    assert back_up() == []


def test_the_file_of_a_member_that_is_down_is_no_backup_of_a_cluster_that_serves(
    member, back_up, monkeypatch
):
    monkeypatch.setattr(member, "call", lambda *_: refuse("no login"))
    with pytest.raises(Refusal, match="etcd-2 gives no snapshot: no login"):
        back_up()
    assert member.stores["one"].contents == {}


def test_the_file_is_not_copied_to_a_full_disk(member, back_up, monkeypatch, capsys):
    member.serves = False
    monkeypatch.setattr(host, "free_mib", lambda _: 0)
    assert back_up() == []
    assert "a backup needs" in capsys.readouterr().out


def test_a_new_machine_does_not_warn_of_data_that_it_never_had(member, back_up, capsys):
    member.serves = False
    (Instance.load(member.machine.paths).real / "member/snap/db").unlink()
    assert back_up() == []
    assert capsys.readouterr().out == "etcd-1: has no data to back up\n"


def test_the_members_file_is_not_blamed_for_a_full_disk(member, back_up, monkeypatch, capsys):
    full = OSError(errno.ENOSPC, "No space left on device")
    monkeypatch.setattr(last_backup.database_file, "copy_as_snapshot", Mock(side_effect=full))
    member.serves = False
    assert back_up() == []
    warning = capsys.readouterr().out
    assert "Free space" in warning
    assert "snap/db" not in warning
