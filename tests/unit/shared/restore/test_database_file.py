"""A database that is damaged, or changes while it is read, is not taken for a whole one."""

import itertools
import re
import struct
from pathlib import Path
from unittest.mock import Mock

import pytest

from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.database_file import Damaged
from tests.unit.helpers.etcd.databases import PAGE, database, leaf, snapshot

DAMAGED = {
    "it is empty": b"",
    "it has 12,288 of 16,384 bytes": database()[: 3 * PAGE],
    "does not end with a whole checksum": snapshot()[:-1],
    "its checksum does not match": database() + bytes(32),
    "its last revision cannot be read": database().replace(b"\7_", b"\7?"),
    "damaged at byte 8,192": database()[: 2 * PAGE] + bytes(2 * PAGE),
}


@pytest.mark.parametrize("message", DAMAGED)
def test_the_damage_is_named(tmp_path, message):
    (tmp_path / "db").write_bytes(DAMAGED[message])
    with pytest.raises(Damaged, match=message):
        database_file.check(tmp_path / "db")


def test_a_record_that_exceeds_its_page_is_damage(tmp_path):
    file, wanted = tmp_path / "db", re.compile(b"/key")
    content = bytearray(database(keys={"/key1": "one", "/key2": "two"}))
    file.write_bytes(content)
    assert database_file.find_keys(file, wanted) == {b"/key1": b"one", b"/key2": b"two"}
    # The first of two elements: its flags, its distance, and the length of a revision.
    element = struct.pack("<3I", 0, 32, 17)
    struct.pack_into("<I", content, content.index(element) + len(element), PAGE)
    file.write_bytes(content)
    with pytest.raises(Damaged, match="it is damaged at byte"):
        database_file.find_keys(file, wanted)


@pytest.fixture
def busy(tmp_path, monkeypatch):
    """The file of a member that commits a transaction whenever the file is opened."""
    file, transactions, open_file = tmp_path / "db", itertools.count(1), Path.open

    def commit_and_open(path, *arguments, **named):
        with open_file(file, "wb") as stream:
            stream.write(database(transaction=next(transactions)))
        return open_file(path, *arguments, **named)

    monkeypatch.setattr(Path, "open", commit_and_open)
    return file


def test_values_of_several_transactions_are_not_returned(busy):
    with pytest.raises(Damaged, match="changes while it is read"):
        database_file.read_values(busy, b"meta")


def test_values_are_read_again_after_a_rewritten_page(tmp_path, monkeypatch):
    file = tmp_path / "db"
    file.write_bytes(database(transaction=1))

    def commit_once(*_):
        if database_file.read(file).transaction == 1:
            file.write_bytes(database(transaction=2))
            raise Damaged("it is damaged")
        return [b"value"]

    monkeypatch.setattr(database_file._Reader, "values", commit_once)
    assert database_file.read_values(file, b"members") == [b"value"]


def test_keys_are_searched_until_two_searches_agree(busy, monkeypatch):
    searches = iter([{b"a": b"1"}, {b"a": b"2", b"b": b"2"}, {b"a": b"3", b"b": b"3"}])
    monkeypatch.setattr(database_file._Reader, "keys", lambda *_: next(searches))
    assert database_file.find_keys(busy, re.compile(b".")) == {b"a": b"3", b"b": b"3"}


def test_a_search_that_met_a_rewritten_page_is_repeated(busy, monkeypatch):
    searches = Mock(side_effect=[Damaged("it is damaged"), {b"a": b"1"}, {b"a": b"2"}])
    monkeypatch.setattr(database_file._Reader, "keys", searches)
    assert database_file.find_keys(busy, re.compile(b".")) == {b"a": b"2"}


def test_keys_that_differ_in_each_search_are_not_returned(busy, monkeypatch):
    numbers = itertools.count()
    monkeypatch.setattr(database_file._Reader, "keys", lambda *_: {next(numbers): b""})
    with pytest.raises(Damaged, match="changes while it is read"):
        database_file.find_keys(busy, re.compile(b"."))


def test_a_copy_of_several_transactions_is_no_snapshot(busy, tmp_path):
    with pytest.raises(Damaged, match="changes while it is copied"):
        database_file.copy_as_snapshot(busy, tmp_path / "snapshot")


@pytest.mark.parametrize(("levels", "children"), [(40, 1), (1, 2)], ids=["deep", "shared"])
def test_a_tree_that_is_too_deep_or_has_a_page_twice_is_damaged(tmp_path, levels, children):
    branches = b"".join(
        struct.pack("<8xHH4x8xQ8xQ", 1, children, child, child).ljust(PAGE, b"\0")
        for child in range(3, 3 + levels)
    )
    (tmp_path / "db").write_bytes(database()[: 2 * PAGE] + branches + leaf({}).ljust(PAGE, b"\0"))
    with pytest.raises(Damaged, match="damaged at byte"):
        database_file.read(tmp_path / "db")
