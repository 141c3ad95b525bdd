"""A database that is damaged, or changes while it is read, is not taken for a whole one."""

import itertools
from pathlib import Path

import pytest

from etcd_component.agent.etcd import database_file
from etcd_component.agent.etcd.database_file import Damaged
from tests.unit.databases import PAGE, database, snapshot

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
        database_file.values(busy, b"meta")


def test_a_copy_of_several_transactions_is_no_snapshot(busy, tmp_path):
    with pytest.raises(Damaged, match="changes while it is copied"):
        database_file.copy_as_snapshot(busy, tmp_path / "snapshot")
