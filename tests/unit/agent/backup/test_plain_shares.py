"""A newly declared directory on a remote file system gets no unencrypted backups by omission."""

import json

import pytest

from etcd_component.agent.backup import plain_shares
from etcd_component.agent.backup.directory_store import DirectoryStore
from etcd_component.agent.system import host
from etcd_component.inventory.values import age_keys
from etcd_component.model.backup import DIRECTORY
from etcd_component.render.backup import settings
from etcd_component.shared.backups.backup_names import BackupName, stack_of
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.protocol.backup_settings import BackupSettings
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.state.states import NEW, created
from tests.unit.inventory.samples import load

__all__ = ["machine"]

SHARE = "/mnt/share/etcd"
RESTORE = {"etcd_restore": {"from": "latest", "number": 1}}


@pytest.fixture(autouse=True)
def cheap_keys(monkeypatch):
    monkeypatch.setattr(age_keys, "_COST", 2**4)


def model(previous=NEW, directory=SHARE, others=(), **fields):
    targets = {"far": {"kind": "directory", "directory": directory}}
    variables = {"etcd_backup": {"targets": targets, **fields}, **dict(others)}
    (loaded,) = load(variables, previous=previous).clusters
    return loaded


def document(cluster):
    return settings(cluster, cluster.settings.backup, cluster.instances[0], "owner", "secret")


@pytest.fixture
def is_refused(machine, monkeypatch):
    def check(cluster, kind="nfs4", installed=None, earlier=()):
        if installed:
            machine.write(machine.paths.backup_settings, document(installed))
        table = [("/", "ext4"), *earlier, ("/mnt", kind), ("/var", kind)]
        mounted = [host.Mount(*each, frozenset()) for each in table]
        monkeypatch.setattr(host, "mounts", lambda *_: mounted)
        try:
            plain_shares.require_local(machine.paths, BackupSettings.parse(document(cluster)))
        except Refusal as refusal:
            return "add `passphrase: false`" in str(refusal)
        return False

    return check


@pytest.mark.parametrize(
    "kind", ["nfs4", "cifs", "ceph", "fuse.glusterfs", "fuse.sshfs", "fuse.s3fs", "9p", "newfs"]
)
def test_a_new_directory_that_is_not_local_is_refused(is_refused, kind):
    assert is_refused(model(), kind)
    assert not is_refused(model(), kind, installed=model())


@pytest.mark.parametrize("kind", ["ext4", "xfs", "btrfs", "zfs", "overlay", "tmpfs"])
def test_a_local_directory_passes(is_refused, kind):
    assert not is_refused(model(), kind)


def test_a_share_that_covers_a_disk_is_refused(is_refused):
    assert is_refused(model(), earlier=[(SHARE, "ext4")])


@pytest.mark.parametrize("way", [{"passphrase": "a long passphrase"}, {"passphrase": False}])
def test_encryption_and_the_choice_pass(is_refused, way):
    assert not is_refused(model(**way))


def test_a_restore_does_not_admit_a_share_by_itself(is_refused):
    assert is_refused(model(others=RESTORE))


@pytest.mark.parametrize(("owner", "expected"), [("owner", False), ("another", True)])
def test_a_new_member_may_use_a_share_that_has_backups_of_its_stack(
    is_refused, monkeypatch, owner, expected
):
    name = BackupName(0, 5, "etcd", stack_of(owner))
    monkeypatch.setattr(DirectoryStore, "files", lambda _: {f"{name}.db": 1})
    assert is_refused(model()) == expected


def test_the_default_directory_is_never_refused(is_refused):
    assert not is_refused(model(directory=DIRECTORY))


def test_a_new_member_may_use_a_share_that_was_admitted_before(is_refused):
    admitted = model(passphrase=False)
    assert not is_refused(model(created(admitted)))
    assert document(model(created(admitted))) == document(admitted)
    assert "local_only" not in json.loads(document(admitted))


def test_a_directory_that_was_checked_stays_checked_without_a_change(is_refused):
    again = model(created(model()))
    assert (document(again), is_refused(again)) == (document(model()), True)


def test_a_node_keeps_the_directory_that_it_has_unless_the_encryption_ends(is_refused):
    encrypted = model(passphrase="a long passphrase")
    assert not is_refused(model(), installed=model())
    assert is_refused(model(), installed=encrypted)
    assert model(created(encrypted)).settings.backup.is_encrypted, "an omission ends nothing"
