"""Which backups a node finds, and when it refuses one."""

from __future__ import annotations

import hashlib
import json
from dataclasses import replace
from typing import TYPE_CHECKING, Any
from unittest.mock import Mock

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.restore import catalog, source
from etcd_component.agent.runtime import markers, node_state, restore_progress
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import CatalogOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.shared.backups.backup_names import BackupName, StoredBackup, stack_of
from etcd_component.shared.backups.manifest import Manifest, render_verification
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.io import files
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.restore.sources import Entry, explain_unreadable
from tests.unit.agent.fake_machine import Machine, machine
from tests.unit.agent.memory_store import MemoryStore
from tests.unit.helpers.codes import refuses
from tests.unit.helpers.etcd import databases

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["machine"]

HOUR = 3600
NOW = 1_797_602_700
MANIFEST = Manifest("etcd", 1, "etcd-1", NOW, 7, 5, 9, "", "", "3.6.14", 1)


@pytest.fixture
def stores(monkeypatch: pytest.MonkeyPatch) -> dict[str, MemoryStore]:
    result = {"near": MemoryStore("a directory"), "far": MemoryStore("a bucket")}
    monkeypatch.setattr(source, "open_store", lambda arguments: result[arguments["kind"]])
    return result


def add(
    store: MemoryStore,
    taken: int,
    *,
    encrypted: bool = False,
    cluster: str = "etcd",
    owner: str = "ours",
    **changes: Any,
) -> StoredBackup:
    """Store a backup that was taken at this time."""
    backup = StoredBackup(BackupName(taken, 7, cluster, stack_of(owner)), encrypted)
    content = f"taken at {taken}".encode()
    sha256 = hashlib.sha256(content).hexdigest()
    manifest = replace(MANIFEST, taken=taken, stored_sha256=sha256, **changes)
    store.contents |= {backup.snapshot: content, backup.manifest: manifest.text.encode()}
    return backup


SECRETS: dict[str, Any] = {
    "targets": {name: {"kind": name} for name in ("near", "far")},
    "identities": [],
}


NAME = str(BackupName(NOW, 7, "etcd", stack_of("ours")))


def fetch(name: str, work: Path) -> source.Snapshot:
    return source.fetch("etcd", name, SECRETS, work)


def search(capsys, wanted="latest", data=""):
    options, stdin = CatalogOptions(source=wanted, data=data), json.dumps(SECRETS)
    command = NODE.commands["restore-source"]
    catalog.run(Run(NODE, "restore-source", command, options, Waits(), _read=[stdin]))
    document = json.loads(capsys.readouterr().out)
    return [Entry(**entry) for entry in document["entries"]], document["errors"]


def test_a_node_reports_all_stacks_and_the_targets_that_it_cannot_read(stores, capsys):
    add(stores["near"], NOW - HOUR, owner="theirs")
    add(stores["far"], NOW)
    assert [entry.taken for entry in search(capsys)[0]] == [NOW - HOUR, NOW]
    stores["far"].error = "the server does not answer"
    assert search(capsys)[1] == {"far": "the server does not answer"}


def test_backup_taken_before_a_restore_is_never_the_latest(stores, capsys):
    add(stores["near"], NOW - HOUR)
    for seconds in range(5):
        add(stores["near"], NOW - seconds, before_restore=True)
    assert [entry.taken for entry in search(capsys)[0]] == [NOW - HOUR]
    assert [entry.taken for entry in search(capsys, NAME)[0]] == [NOW]


def test_backups_of_the_future_leave_the_latest_its_manifest(stores, capsys):
    add(stores["near"], HOUR)
    for seconds in range(4):
        add(stores["near"], 2 * NOW + seconds)
    assert search(capsys)[0][-1].version


def test_damaged_backup_is_fetched_from_another_target(stores, tmp_path, capsys):
    backup = add(stores["near"], NOW, stored_size=19)
    add(stores["far"], NOW)
    for file in (backup.snapshot, backup.manifest):
        stores["near"].contents[file] = b"another"
        assert [bool(entry.fault) for entry in search(capsys)[0]] == [True, False]
        assert fetch(NAME, tmp_path).file.read_text() == f"taken at {NOW}"
    stores["far"].contents.clear()
    with pytest.raises(Refusal, match=f"no usable copy of {NAME} in near"):
        fetch(NAME, tmp_path)


def test_backup_of_another_cluster_can_be_restored_by_name(stores, tmp_path, capsys):
    backup = add(stores["near"], NOW, cluster="former", owner="theirs")
    assert fetch(str(backup.name), tmp_path).taken == NOW
    assert search(capsys) == ([], {})


def test_preview_describes_the_backup_to_restore(stores, capsys):
    add(stores["far"], NOW, encrypted=True, recipients=("age1own",))
    expected = Entry(
        NAME,
        "target far (a bucket)",
        7,
        NOW,
        size=9,
        version="3.6.14",
        recipients=["age1own"],
        target="far",
    )
    assert search(capsys)[0] == [expected]
    stores["far"].contents[f"{NAME}.tested.json"] = render_verification("etcd-1", 1204).encode()
    assert search(capsys)[0] == [replace(expected, keys=1204)]
    stores["far"].contents[f"{NAME}.tested.json"] = b"{}"
    assert search(capsys)[0] == [expected]


def test_a_node_reports_the_data_that_it_has_kept(tmp_path, capsys):
    for name in ("member", "member.before-restore-1-20261221-074121"):
        databases.write_member(tmp_path / name, revision=8)
    (tmp_path / "member.left-x").mkdir()
    entries, _ = search(capsys, "member.before-restore-1", str(tmp_path))
    assert [(entry.revision, bool(entry.fault)) for entry in entries] == [(8, False), (0, True)]


@pytest.mark.parametrize(
    ("backup_version", "version", "is_readable"),
    [
        ("3.6.14", "3.6.1", True),
        ("3.6.14", "3.7.0", True),
        ("3.6.14", "3.5.9", False),
        ("", "3.5.9", True),
    ],
)
def test_backup_is_unreadable_for_an_older_minor_version(
    backup_version: str, version: str, is_readable: bool
) -> None:
    assert (explain_unreadable("a backup", backup_version, version) == "") is is_readable


def test_missing_backup_error_names_the_targets(
    stores: dict[str, MemoryStore], tmp_path: Path
) -> None:
    stores["far"].error = "the server does not answer"
    with pytest.raises(Refusal) as refused:
        fetch("etcd-20261218T140500Z-r7-0123abcd", tmp_path)
    assert str(refused.value) == (
        "there is no usable copy of etcd-20261218T140500Z-r7-0123abcd in near (a directory), far (a"
        " bucket) (far: the server does not answer); no changes were made. Set `from` to the name"
        " of another backup"
    )


def test_modified_backup_is_refused(stores: dict[str, MemoryStore], tmp_path: Path) -> None:
    backup = add(stores["near"], NOW)
    stores["near"].contents[backup.snapshot] = b"another"
    with pytest.raises(Refusal, match="is not what was stored there"):
        fetch(NAME, tmp_path)
    stores["near"].contents[backup.manifest] = b"{}"
    with pytest.raises(Refusal, match=r"manifest of .* cannot be read"):
        fetch(NAME, tmp_path)


def test_encrypted_backup_requires_its_key(stores: dict[str, MemoryStore], tmp_path: Path) -> None:
    add(stores["near"], NOW, encrypted=True)
    with pytest.raises(Refusal, match="is encrypted; set its `passphrase` or `identity`"):
        fetch(NAME, tmp_path)
    copied = tmp_path / "copied.db"
    copied.write_bytes(b"age-encryption.org/v1")
    with refuses("backup-key-missing"):
        source.load_upload(copied, SECRETS, tmp_path)
    copied.write_bytes(b"a snapshot")
    assert source.load_upload(copied, SECRETS, tmp_path).file == copied


# ---- progress of a restore


def test_former_data_excludes_later_restores(machine: Machine) -> None:
    machine.configure()
    instance = Instance.load(machine.paths)
    instance.real.mkdir(parents=True, exist_ok=True)
    for name in (
        "member",
        "member.before-restore-1-20261221-074121",
        "member.before-restore-10-20261221-074121",
        "member.old",
    ):
        (instance.real / name).mkdir()
    assert [path.name for path in restore_progress.former_data(instance, range(10))] == [
        "member.before-restore-1-20261221-074121"
    ]


def test_prepared_restore_is_deleted_when_it_is_done(machine: Machine) -> None:
    machine.configure()
    prepared = Prepared(2, "a backup", 7, NOW)
    markers.note_prepared_restore(machine.paths, prepared)
    assert node_state.read(machine.paths).prepared_restore == prepared
    assert not node_state.read(machine.paths).is_past_restore(2)
    markers.note_restore_done(machine.paths, 2)
    assert [node_state.read(machine.paths).is_past_restore(number) for number in (1, 2, 3)] == [
        True,
        True,
        False,
    ]
    assert node_state.read(machine.paths).prepared_restore is None


def test_a_backup_that_does_not_fit_on_the_disk_is_not_fetched(system, stores, tmp_path):
    backup = add(stores["near"], NOW, stored_size=system.free_mib << 20)
    with pytest.raises(Refusal, match="the restore needs"):
        fetch(NAME, tmp_path)
    assert not (tmp_path / backup.snapshot).exists()


def test_a_download_that_fails_is_repeated_from_another_target(stores, tmp_path):
    backup, get = add(stores["near"], NOW), stores["near"].get
    add(stores["far"], NOW)

    def get_all_but_the_snapshot(name, target):
        if name == backup.snapshot:
            raise StoreError("it is archived")
        get(name, target)

    stores["near"].get = get_all_but_the_snapshot
    assert fetch(NAME, tmp_path).name == f"{NAME} from far"


def test_only_the_manifest_of_an_unverified_backup_is_requested(stores, capsys):
    backup = add(stores["near"], NOW)
    stores["near"].get = get = Mock(wraps=stores["near"].get)
    search(capsys)
    assert [call.args[0] for call in get.call_args_list] == [backup.manifest]


def test_only_the_backup_with_that_name_is_fetched(stores, tmp_path):
    for taken in (NOW - HOUR, NOW, NOW + HOUR):
        add(stores["near"], taken)
    assert fetch(NAME, tmp_path).file.read_text() == f"taken at {NOW}"


def test_no_backup_is_blamed_if_its_download_cannot_be_read(stores, tmp_path, monkeypatch):
    add(stores["near"], NOW)
    monkeypatch.setattr(files, "sha256_of", lambda _: "")
    with pytest.raises(Refusal, match=r"no changes were made: .*this machine cannot read it"):
        fetch(NAME, tmp_path)
