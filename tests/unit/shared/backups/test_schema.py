"""A backup in an unknown format is neither read nor deleted."""

import json

import pytest

from etcd_component.shared.backups.backup import Keep
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.backups.storing import Target
from tests.unit.agent.memory_store import MemoryStore


@pytest.mark.parametrize("schema", [0, 2, "1"])
def test_backup_of_another_schema_is_refused_and_survives_pruning(schema, tmp_path):
    store = MemoryStore()
    for taken, manifest in enumerate([json.dumps({"schema": schema}), "damaged", "newest"], 1):
        name = BackupName(taken, 1, "etcd", "0123abcd")
        store.contents |= {f"{name}.db": b"data", f"{name}.json": manifest.encode()}
    target = Target("one", "etcd", store)

    target.prune(Keep(last=1, hourly=0, daily=0, weekly=0))

    assert [backup.name.taken for backup in store.listing.backups] == [1, 3]
    with pytest.raises(StoreError, match="this release reads only 1"):
        target.fetch_manifest(store.listing.backups[0], tmp_path)


def test_backup_stays_until_its_manifest_can_be_fetched(monkeypatch, capsys):
    names = [BackupName(taken, 1, "etcd", "0123abcd") for taken in (1, 2, 3)]
    store = MemoryStore(
        contents={f"{name}{end}": b"" for name in names for end in (".db", ".json")}
    )

    def get(name, target):
        if name == f"{names[0]}.json":
            raise StoreError("it timed out")
        MemoryStore.get(store, name, target)

    monkeypatch.setattr(store, "get", get)
    Target("one", "etcd", store).prune(Keep(1, 0, 0, 0))
    assert [backup.name.taken for backup in store.listing.backups] == [1, 3]
    assert "until their manifests can be fetched: it timed out" in capsys.readouterr().out


def test_backup_of_another_schema_with_unknown_files_is_not_taken_for_an_incomplete_one():
    name = BackupName(1, 1, "etcd", "0123abcd")
    held = {f"{name}{end}": b'{"schema": 2}' for end in (".db.zst", ".json", ".verified.json")}
    store = MemoryStore(contents=dict(held))
    Target("one", "etcd", store).prune(Keep(1, 0, 0, 0))
    assert store.contents == held
