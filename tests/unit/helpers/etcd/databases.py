"""The smallest files that read as a database of etcd. `tests/backup` has real ones."""

import hashlib
import json
import struct

from etcd_component.shared.restore.protobuf import encode

PAGE = 4096


def leaf(entries):
    elements, data = b"", b""
    for number, (key, value) in enumerate(entries.items()):
        distance = 16 * (len(entries) - number) + len(data)
        elements += struct.pack("<4I", 0, distance, len(key), len(value))
        data += key + value
    return struct.pack("<QHHI", 0, 2, len(entries), 0) + elements + data


def database(revision=7, index=9, pages=4, transaction=1, members=(), keys=None, **more):
    """The content of a member's `db` file. `more` has the entries of further buckets."""
    meta = struct.pack("<16x4I5Q", 0xED0CDAED, 2, PAGE, 0, 2, 0, 0, pages, transaction)
    buckets = {
        b"key": bytes(16) + leaf({struct.pack(">QcQ", revision, b"_", 0): b""}),
        b"meta": bytes(16) + leaf({b"consistent_index": struct.pack(">Q", index)}),
    }
    buckets |= {name.encode(): bytes(16) + leaf(entries) for name, entries in more.items()}
    if members:
        entries = {b"%x" % at: json.dumps(each).encode() for at, each in enumerate(members)}
        buckets[b"members"] = bytes(16) + leaf(entries)
    if keys:
        records = {
            struct.pack(">QcQ", revision, b"_", at): encode(
                {1: key.encode(), 2: revision, 5: value.encode()}
            )
            for at, (key, value) in enumerate(keys.items())
        }
        buckets[b"key"] = bytes(16) + leaf(records)
    return (2 * meta.ljust(PAGE, b"\0") + leaf(buckets)).ljust(pages * PAGE, b"\0")


def snapshot(**values):
    content = database(**values)
    return content + hashlib.sha256(content).digest()


def write_member(directory, **values):
    (directory / "snap").mkdir(parents=True, exist_ok=True)
    (directory / "snap/db").write_bytes(database(**values))
