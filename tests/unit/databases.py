"""The smallest files that read as a database of etcd. `tests/backup` has real ones."""

import hashlib
import json
import struct

PAGE = 4096


def leaf(entries):
    elements, data = b"", b""
    for number, (key, value) in enumerate(entries.items()):
        distance = 16 * (len(entries) - number) + len(data)
        elements += struct.pack("<4I", 0, distance, len(key), len(value))
        data += key + value
    return struct.pack("<QHHI", 0, 2, len(entries), 0) + elements + data


def database(revision=7, index=9, pages=4, transaction=1, members=()):
    """The content of a member's `db` file."""
    meta = struct.pack("<16x4I5Q", 0xED0CDAED, 2, PAGE, 0, 2, 0, 0, pages, transaction)
    buckets = {
        b"key": bytes(16) + leaf({struct.pack(">QcQ", revision, b"_", 0): b""}),
        b"meta": bytes(16) + leaf({b"consistent_index": struct.pack(">Q", index)}),
    }
    if members:
        entries = {b"%x" % each["ID"]: json.dumps(each).encode() for each in members}
        buckets[b"members"] = bytes(16) + leaf(entries)
    return (2 * meta.ljust(PAGE, b"\0") + leaf(buckets)).ljust(pages * PAGE, b"\0")


def snapshot(**values):
    content = database(**values)
    return content + hashlib.sha256(content).digest()


def write_member(directory, **values):
    (directory / "snap").mkdir(parents=True, exist_ok=True)
    (directory / "snap/db").write_bytes(database(**values))
