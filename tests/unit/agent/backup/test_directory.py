"""A directory as a store: no backup is replaced, and no half of one is kept."""

import errno
import os
from unittest.mock import Mock

import pytest

from etcd_component.agent.backup import directory_store
from etcd_component.agent.backup.targets import open_store
from etcd_component.shared.backups.stores import AlreadyThere, StoreError
from etcd_component.shared.backups.storing import Target


@pytest.fixture
def store(tmp_path):
    return open_store({"kind": "directory", "directory": str(tmp_path / "backups")})


@pytest.fixture
def source(tmp_path):
    (tmp_path / "source").write_text("first")
    return tmp_path / "source"


def test_a_kind_of_store_that_this_release_lacks_is_refused():
    with pytest.raises(StoreError, match="no kind of store 'tape'"):
        open_store({"kind": "tape"})


@pytest.mark.parametrize("has_hard_links", [True, False])
def test_a_file_is_never_replaced(store, source, monkeypatch, has_hard_links):
    if not has_hard_links:
        monkeypatch.setattr(os, "link", Mock(side_effect=OSError(errno.EPERM, "not permitted")))
    store.put("one", source)
    source.write_text("second")
    with pytest.raises(AlreadyThere):
        store.put("one", source)
    assert [file.read_text() for file in store.directory.iterdir()] == ["first"]


def test_a_disk_that_fails_keeps_no_backup(store, source, monkeypatch):
    monkeypatch.setattr(os, "link", Mock(side_effect=OSError(errno.EIO, "I/O error")))
    with pytest.raises(StoreError, match="does not take the backup: I/O error"):
        store.put("one", source)
    assert not any(store.directory.iterdir())


@pytest.mark.parametrize("pruned", ["one", "two"])
def test_a_file_that_is_pruned_during_a_listing_hides_no_other(store, source, monkeypatch, pruned):
    sizes = {"one": 5, "two": 5}
    for name in sizes:
        store.put(name, source)
    entries = list(os.scandir(store.directory))
    store.remove(pruned)
    del sizes[pruned]
    monkeypatch.setattr(directory_store, "os", Mock(scandir=lambda _: entries))
    assert store.files() == sizes


def test_a_missing_file_gives_no_copy(store, tmp_path):
    with pytest.raises(StoreError, match="there is no "):
        store.get("one", tmp_path / "copy")
    assert not (tmp_path / "copy").exists()


def test_a_copy_that_is_under_way_is_neither_listed_nor_deleted(store):
    store.directory.mkdir()
    for name in ("old.part", "new.part"):
        (store.directory / name).touch()
    os.utime(store.directory / "old.part", (0, 0))
    store.clean_up(lambda _: True)
    assert [file.name for file in store.directory.iterdir()] == ["new.part"]
    assert store.files() == {}


def test_a_file_that_the_cache_of_nfs_does_not_show_yet_counts(store, source, monkeypatch):
    monkeypatch.setattr(os, "link", Mock(side_effect=OSError(errno.EEXIST, "exists")))
    with pytest.raises(AlreadyThere):
        store.put("one", source)


def test_only_the_unfinished_copies_of_this_cluster_and_stack_are_deleted(store):
    own = "etcd-20200101T000000Z-r1-0123abcd.db.part"
    theirs = {"base.tar.part", f"my-{own}", own.replace("0123abcd", "ffffffff")}
    store.directory.mkdir()
    for name in (own, *theirs):
        (store.directory / name).touch()
        os.utime(store.directory / name, (0, 0))
    assert Target("local", "etcd", store, "0123abcd").clean_up() == ""
    assert {file.name for file in store.directory.iterdir()} == theirs
