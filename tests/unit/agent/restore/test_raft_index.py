"""Restored files of an unknown format stay as they are. `tests/backup` has those of etcdutl."""

import struct

import pytest

from etcd_component.agent.restore import raft_index
from etcd_component.shared.io import files
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.protobuf import encode
from tests.unit.helpers.etcd import databases

STATE, SNAPSHOT = 3, 5


def write_member(directory, index=1, kinds=(SNAPSHOT, STATE), checksum=0):
    """The records of its WAL have no data, whose checksum is 0."""
    databases.write_member(directory, index=index)
    records = (encode({1: kind, 2: checksum}) for kind in kinds)
    frames = (struct.pack("<Q8s", len(record), record) for record in records)
    (directory / "wal").mkdir()
    (directory / "wal/0.wal").write_bytes(b"".join(frames))


def test_the_index_of_restored_data_is_raised(tmp_path):
    write_member(tmp_path)
    raft_index.raise_to(tmp_path, 500)
    assert database_file.read(tmp_path / "snap/db").index == 500


@pytest.mark.parametrize("difference", [{"index": 2}, {"kinds": [STATE]}, {"checksum": 1}], ids=str)
def test_other_data_is_not_changed(tmp_path, difference):
    write_member(tmp_path, **difference)
    before = {file: file.read_bytes() for file in files.walk(tmp_path)}
    with pytest.raises(raft_index.UnknownDataFormat):
        raft_index.raise_to(tmp_path, 500)
    assert {file: file.read_bytes() for file in files.walk(tmp_path)} == before
