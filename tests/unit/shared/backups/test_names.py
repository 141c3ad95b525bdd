"""The names of backups, their files, their manifest, and the table that lists them."""

from __future__ import annotations

import dataclasses

import pytest

from etcd_component.shared.backups.backup_names import BackupName, StoredBackup, listing
from etcd_component.shared.backups.manifest import Manifest
from etcd_component.shared.backups.table import format_table

TAKEN = 1_797_602_700  # 2026-12-18 14:05:00 UTC
NAME = BackupName(TAKEN, 81234, "etcd", "0123abcd")
MANIFEST = Manifest(
    "etcd", 7, "etcd-2", TAKEN, 81234, 5, 20480, "aa", "bb", "3.6.14", 1, ("age1x",)
)


def test_backup_name_contains_cluster_time_revision_and_stack() -> None:
    assert str(NAME) == "etcd-20261218T140500Z-r81234-0123abcd"
    assert BackupName.parse(str(NAME)) == NAME
    other = BackupName(TAKEN, 1, "etcd-20261218.r1-r2", "0123abcd")
    assert BackupName.parse(str(other)) == other


@pytest.mark.parametrize(
    "text",
    [
        "",
        "etcd",
        "etcd-20261318T140500Z-r1-0123abcd",
        "etcd-20261218T140500Z-r-0123abcd",
        "etcd-20261218T140500Z-r1",
        "x/" + str(NAME),
    ],
)
def test_other_file_names_are_not_parsed_as_backups(text: str) -> None:
    assert BackupName.parse(text) is None


@pytest.mark.parametrize(
    ("suffixes", "backup"),
    [
        ({".db": 9, ".json": 1}, StoredBackup(NAME, size=9)),
        ({".db": 9, ".json": 1, ".verified.json": 1}, StoredBackup(NAME, is_verified=True, size=9)),
        ({".db.age": 9, ".json": 1}, StoredBackup(NAME, is_encrypted=True, size=9)),
        (
            {".db.age": 9, ".json": 1, ".tested.json": 1},
            StoredBackup(NAME, is_encrypted=True, is_tested=True, size=9),
        ),
        ({".db": 9}, None),
        ({".json": 1}, None),
        ({".verified.json": 1, ".db": 9}, None),
    ],
)
def test_backup_without_snapshot_or_manifest_is_incomplete(
    suffixes: dict[str, int], backup: StoredBackup
) -> None:
    result = listing("etcd", {f"{NAME}{suffix}": size for suffix, size in suffixes.items()})
    assert result.backups == ((backup,) if backup else ())
    assert set(result.incomplete) == (
        set() if backup else {f"{NAME}{suffix}" for suffix in suffixes}
    )
    if backup:
        assert {*backup.files} == {f"{NAME}{suffix}" for suffix in suffixes}
        assert backup.files[0] == f"{NAME}.json"


def test_files_of_other_clusters_and_programs_are_ignored() -> None:
    other = dataclasses.replace(NAME, cluster="other")
    result = listing("etcd", {f"{other}.db": 1, f"{other}.json": 1, "notes.json": 1, "x.db": 1})
    assert (result.backups, result.incomplete, result.newest) == ((), (), None)


def test_listing_of_a_stack_excludes_other_stacks() -> None:
    other = dataclasses.replace(NAME, stack="ffffffff", taken=TAKEN + 1)
    files = [f"{name}{suffix}" for name in (NAME, other) for suffix in (".db", ".json")]
    result = listing("etcd", dict.fromkeys([*files, f"{other}.db.age"], 1), "0123abcd")
    assert [backup.name for backup in result.backups] == [NAME]
    incomplete = listing("etcd", {f"{other}.db": 1, f"{NAME}.db": 1}, "0123abcd").incomplete
    assert incomplete == (f"{NAME}.db",)


def test_backup_table_shows_the_newest_first() -> None:
    old = dataclasses.replace(NAME, taken=TAKEN - 7200, revision=9)
    files = {f"{old}.db.age": 3 * 1024**2, f"{old}.json": 1, f"{old}.tested.json": 1}
    result = listing("etcd", {**files, f"{NAME}.db": 20481, f"{NAME}.json": 1})
    assert (result.newest, result.newest_restorable) == (result.backups[1], result.backups[0])
    assert [*format_table(result, TAKEN + 150.0)] == [
        "  name                                     age     size  verified           encrypted",
        "  etcd-20261218T140500Z-r81234-0123abcd  2 min   21 KiB  no                 no",
        "  etcd-20261218T120500Z-r9-0123abcd        2 h  3.0 MiB  before encryption  yes",
    ]
    assert [*format_table(listing("etcd", {}), TAKEN)] == ["  no backup"]


def test_manifest_is_parsed_from_its_text() -> None:
    assert Manifest.parse(MANIFEST.text) == MANIFEST


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("", "Expecting value"),
        ("[]", "not a manifest"),
        ("{}", "not a manifest"),
        (MANIFEST.text.replace('"keys"', '"quays"'), "not a manifest"),
        (MANIFEST.text.replace('"keys": 5', '"keys": -5'), "its keys is invalid"),
        (MANIFEST.text.replace('"schema": 1', '"schema": 2'), "a newer program"),
    ],
)
def test_invalid_manifest_is_refused(text: str, problem: str) -> None:
    with pytest.raises(ValueError, match=problem):
        Manifest.parse(text)
