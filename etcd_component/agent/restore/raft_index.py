"""Raising the Raft index of restored data, which `etcdutl snapshot restore` resets to 1.

A `simple` token contains the index of its login, and a member holds a request back until it has
applied that index (`isValidSimpleToken` in etcd's server/auth/simple_token.go). With a lower index
than before, clients that are logged in hang. With a higher one they are told to log in again.

etcdutl has no option for it. So the files are changed as a follower changes them when it receives a
snapshot: a `.snap` file, two records at the end of the WAL, and the index in the database.
"""

from __future__ import annotations

import os
import struct
from typing import TYPE_CHECKING

from etcd_component.shared.io import files
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.protobuf import decode, encode

if TYPE_CHECKING:
    from pathlib import Path

_FRAME = struct.Struct("<Q")
_LENGTH_BITS = 56
_STATE, _SNAPSHOT = 3, 5
"""Types of WAL records."""
# Field numbers in etcd's walpb, snappb and raftpb.
_RECORD_TYPE, _RECORD_CRC, _RECORD_DATA = 1, 2, 3
_INDEX_IN = {_SNAPSHOT: 1, _STATE: 3}
_FILE_CRC, _FILE_DATA = 1, 2
_METADATA, _METADATA_INDEX, _METADATA_TERM = 2, 2, 3
_IS_PADDED = 0x80
_CASTAGNOLI = 0x82F63B78
_WAL_BYTES = 1 << 16
"""The bytes of the WAL to read. etcdutl writes fewer; the rest of the file is preallocated."""


class UnknownDataFormat(Exception):
    """The files are not as etcdutl 3.5 to 3.7 writes them."""


def raise_to(member: Path, index: int) -> None:
    """Raise the Raft index of a `member` directory that etcd has not opened yet.

    Raises OSError, or UnknownDataFormat before anything is written.
    """
    database = member / "snap" / "db"
    try:
        (log,) = (member / "wal").glob("*.wal")
        end, records = _records_to_append(log, index)
        snapshots = {file: _snap_file(file, index) for file in database.parent.glob("*.snap")}
        restored = database_file.read(database)
    except (ValueError, LookupError, TypeError, struct.error, database_file.Damaged) as error:
        raise UnknownDataFormat(str(error)) from None
    if restored.index != 1:
        raise UnknownDataFormat(f"the restored database is at index {restored.index}")
    for former, (name, content) in snapshots.items():
        _write(former.with_name(name), 0, content)
        former.unlink()
    _write(log, end, records)
    _write(database, restored.index_offset, index.to_bytes(8, "big"))
    files.synchronize(database.parent)


def _records_to_append(log: Path, index: int) -> tuple[int, bytes]:
    """Return the WAL's end offset, and its last snapshot and state records with `index` set."""
    with log.open("rb") as stream:
        content = stream.read(_WAL_BYTES) + bytes(_FRAME.size)
    end, crc, last = 0, 0, {}
    while length := _FRAME.unpack_from(content, end)[0] % (1 << _LENGTH_BITS):
        start = end + _FRAME.size
        record = decode(content[start : start + length])
        data = last[record[_RECORD_TYPE]] = record.get(_RECORD_DATA, b"")
        crc = _crc32c(data, crc)
        if crc != record.get(_RECORD_CRC, 0):
            raise ValueError("the WAL has another kind of checksum")
        end = start + length + -length % _FRAME.size
    frames = b""
    for kind, field in _INDEX_IN.items():
        data = encode({**decode(last[kind]), field: index})
        crc = _crc32c(data, crc)
        frames += _frame(encode({_RECORD_TYPE: kind, _RECORD_CRC: crc, _RECORD_DATA: data}))
    return end, frames


def _frame(record: bytes) -> bytes:
    padding = -len(record) % _FRAME.size
    flag = (_IS_PADDED | padding) << _LENGTH_BITS if padding else 0
    return _FRAME.pack(flag | len(record)) + record + bytes(padding)


def _snap_file(file: Path, index: int) -> tuple[str, bytes]:
    """Return the file name and content of this Raft snapshot with `index` set."""
    snapshot = decode(decode(file.read_bytes())[_FILE_DATA])
    metadata = {**decode(snapshot[_METADATA]), _METADATA_INDEX: index}
    data = encode({**snapshot, _METADATA: encode(metadata)})
    name = f"{metadata[_METADATA_TERM]:016x}-{index:016x}.snap"
    return name, encode({_FILE_CRC: _crc32c(data), _FILE_DATA: data})


def _write(file: Path, offset: int, content: bytes) -> None:
    with os.fdopen(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o600), "wb") as stream:
        stream.seek(offset)
        stream.write(content)
        stream.flush()
        os.fsync(stream.fileno())


def _crc32c(data: bytes, crc: int = 0) -> int:
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (_CASTAGNOLI if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF
