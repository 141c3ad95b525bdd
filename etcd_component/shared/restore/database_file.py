"""A reader of snapshots and of a member's `db` file.

It does not use etcd, which would lock the file, or crash if it is damaged. Both kinds are bbolt
files: two meta pages, of which the newer names the root of a B+ tree of buckets. A snapshot also
ends with the SHA-256 of all bytes before.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import struct
from dataclasses import dataclass
from typing import TYPE_CHECKING, BinaryIO

from etcd_component.shared.io import files
from etcd_component.shared.restore import protobuf

if TYPE_CHECKING:
    import re
    from collections.abc import Iterator
    from pathlib import Path

_PAGE = struct.Struct("<8xHH4x")
"""The header of a page: its flags, and the number of its elements."""
_META = struct.Struct("<I4xI4xQ16xQQ")
"""A meta page: magic number, page size, root page, number of pages, transaction ID."""
_BRANCH = struct.Struct("<8xQ")
"""An element of a branch page: the number of its child page."""
_LEAF = struct.Struct("<4xIII")
"""An element of a leaf page: the distance to its key, and the lengths of key and value."""
_BUCKET = struct.Struct("<Q8x")
"""The root page of a bucket; 0 for an inline bucket, whose only page follows directly."""
_NUMBER = struct.Struct(">Q")
_REVISION = struct.Struct(">Qc")
_MAGIC = 0xED0CDAED
_IS_BRANCH, _IS_LEAF = 1, 2
_MAX_DEPTH = 32
_MAX_KEY, _KEY_HEAD = 64, 1024
_SECTOR, _DIGEST = 512, 32
_CHUNK = 1 << 20
_COPY_ATTEMPTS = 5
_VALUE = 5
"""The protobuf field number of a key's value in a stored revision."""


class Damaged(Exception):
    """The file is not a whole database. The text says why."""


@dataclass(frozen=True)
class Database:
    """What a database says about itself."""

    size: int
    """The bytes that count against the quota. A member's file may be longer than that."""
    transaction: int
    revision: int
    index: int
    """The index of the last Raft entry that was applied."""
    index_offset: int
    """The offset of `index` in the file; 0 if the file has none."""
    has_checksum: bool


def read(file: Path) -> Database:
    """Read a database's summary, which takes only a few pages. Raises Damaged, OSError."""
    with file.open("rb") as stream:
        return _Reader(stream).database()


def snapshot_size(file: Path) -> int:
    """Return the size that a snapshot of a `db` file would have.

    The file itself may be up to 16 MiB longer, because etcd allocates in advance. A file that
    cannot be read as a database counts in full, and a missing one as 0.
    """
    try:
        return read(file).size if file.is_file() else 0
    except (Damaged, OSError):
        return files.size_of(file)


def check(file: Path) -> Database:
    """Read the summary like `read`, and verify the checksum if any. Raises Damaged, OSError."""
    database = read(file)
    if database.has_checksum:
        digest = hashlib.sha256()
        with file.open("rb") as stream:
            for chunk in _chunks(stream, file.stat().st_size - _DIGEST):
                digest.update(chunk)
            if stream.read() != digest.digest():
                raise Damaged("it is damaged: its checksum does not match")
    return database


def read_values(file: Path, bucket: bytes) -> list[bytes]:
    """Return all values of a small bucket, even while etcd runs. Raises Damaged, OSError."""
    for _ in range(_COPY_ATTEMPTS):
        before = read(file).transaction
        # Read without a buffer, which could hold pages of an earlier transaction.
        with _ignoring_rewritten_pages(file, before), file.open("rb", buffering=0) as stream:
            found = _Reader(stream).values(bucket)
            if read(file).transaction == before:
                return found
    raise Damaged("it changes while it is read")


@contextlib.contextmanager
def _ignoring_rewritten_pages(file: Path, transaction: int) -> Iterator[None]:
    """Suppress Damaged if a later transaction was committed, which may have reused a page."""
    try:
        yield
    except Damaged:
        if read(file).transaction == transaction:
            raise


def iter_revisions(file: Path) -> Iterator[tuple[bytes, int, bool]]:
    """Yield the key, the size and whether it is a deletion for each revision, the newest first.

    Long keys are cut off. If the member writes meanwhile, the revisions may be incomplete. Raises
    Damaged, OSError.
    """
    with file.open("rb") as stream:
        yield from _Reader(stream).revisions()


def find_keys(file: Path, wanted: re.Pattern[bytes]) -> dict[bytes, bytes]:
    """Return the keys that contain a match and exist at the last revision, with their values.

    Whole pages are searched first, so the pattern must have no anchors. The member may be running.
    If it commits a transaction meanwhile, the search may miss keys or meet a rewritten page, so it
    is repeated until two searches find the same keys. Raises Damaged, OSError.
    """
    former = None
    for _ in range(_COPY_ATTEMPTS):
        before = read(file).transaction
        with _ignoring_rewritten_pages(file, before), file.open("rb") as stream:
            found = _Reader(stream).keys(wanted)
            if read(file).transaction == before or found.keys() == former:
                return found
            former = found.keys()
    raise Damaged("it changes while it is read")


def copy_as_snapshot(file: Path, snapshot: Path) -> None:
    """Copy a member's `db` file, and add the checksum. Raises Damaged, OSError.

    The member may be running. The copy is repeated if a transaction was committed meanwhile,
    because it could then be inconsistent.
    """
    for _ in range(_COPY_ATTEMPTS):
        before = read(file)
        copy_with_checksum(file, snapshot, before.size)
        if read(file).transaction == before.transaction:
            return
    raise Damaged("it changes while it is copied")


def copy_with_checksum(file: Path, snapshot: Path, size: int, *, follow: bool = False) -> None:
    """Write the first `size` bytes and their SHA-256 to a new private file. Raises OSError.

    `file` may be a link only with `follow`.
    """
    digest = hashlib.sha256()
    files.remove(snapshot)
    descriptor = os.open(file, os.O_RDONLY | (0 if follow else os.O_NOFOLLOW))
    with os.fdopen(descriptor, "rb") as source, files.writing_large(snapshot) as target:
        for chunk in _chunks(source, size):
            digest.update(chunk)
            target.write(chunk)
        target.write(digest.digest())


def _chunks(stream: BinaryIO, size: int) -> Iterator[bytes]:
    for start in range(0, size, _CHUNK):
        yield stream.read(min(_CHUNK, size - start))


class _Reader:
    def __init__(self, stream: BinaryIO) -> None:
        self._stream = stream
        self._length = stream.seek(0, 2)
        self._page_size = 0

    def database(self) -> Database:
        root, pages, transaction = self._meta()
        size = pages * self._page_size
        if self._length < size:
            raise Damaged(f"it is truncated: it has {self._length:,} of {size:,} bytes")
        if self._length % _SECTOR not in {0, _DIGEST}:
            raise Damaged("it is truncated or damaged: it does not end with a whole checksum")
        buckets = self._buckets(root)
        if not {b"key", b"meta"} <= buckets.keys():
            raise Damaged("it is not a database of etcd")
        meta = {key: offset for key, offset, _ in self._bucket(buckets[b"meta"])}
        offset = meta.get(b"consistent_index", 0)
        (index,) = self._unpack(_NUMBER, offset) if offset else (0,)
        has_checksum = self._length % _SECTOR == _DIGEST
        revision = self._revision(buckets[b"key"])
        return Database(size, transaction, revision, index, offset, has_checksum)

    def values(self, name: bytes) -> list[bytes]:
        bucket = self._buckets(self._meta()[0]).get(name)
        entries = [*self._bucket(bucket)] if bucket else []
        return [self._bytes(offset, size) for _, offset, size in reversed(entries)]

    def revisions(self) -> Iterator[tuple[bytes, int, bool]]:
        bucket = self._buckets(self._meta()[0]).get(b"key")
        for revision, offset, size in self._bucket(bucket) if bucket else ():
            _, key = next(protobuf.iter_fields(self._bytes(offset, min(size, _KEY_HEAD))), (0, 0))
            if isinstance(key, bytes):
                yield key, size, revision[17:] == b"t"

    def keys(self, wanted: re.Pattern[bytes]) -> dict[bytes, bytes]:
        """Return the wanted keys with their values.

        A restore calls this while the cluster is down, so speed matters: it searches whole pages,
        and decodes only those with a match.
        """
        bucket = self._buckets(self._meta()[0]).get(b"key")
        found, seen = {}, set()
        for page, count in self._leaves(self._root(bucket), set()) if bucket else ():
            last = (count - 1) * _LEAF.size
            size = last + sum(self._unpack(_LEAF, page + _PAGE.size + last))
            content = self._bytes(page + _PAGE.size, max(size, last + _LEAF.size))
            if not wanted.search(content):
                continue
            for element in range(last, -1, -_LEAF.size):
                distance, length, size = _LEAF.unpack_from(content, element)
                record = element + distance + length
                if record + size > len(content):
                    raise Damaged(f"it is damaged at byte {page:,}")
                # The key is the record's first protobuf field, so read it without decoding the
                # rest.
                key_length, start = protobuf.decode_varint(content, record + 1)
                key = content[start : start + key_length]
                if key not in seen and wanted.search(key):
                    seen.add(key)
                    revision = content[record - length : record]
                    fields = protobuf.leading_fields(content[record : record + size])
                    value = fields.get(_VALUE, b"")
                    if revision[17:] != b"t" and isinstance(value, bytes):
                        found[key] = value
        return found

    def _buckets(self, root: int) -> dict[bytes, int]:
        return {name: offset for name, offset, _ in self._entries(root * self._page_size)}

    def _meta(self) -> tuple[int, ...]:
        """Return the root page, the number of pages and the transaction of the newer meta page."""
        if not self._length:
            raise Damaged("it is empty")
        first = self._unpack(_META, _PAGE.size) if self._length >= _SECTOR else (0,)
        if first[0] != _MAGIC:
            raise Damaged("it is neither a snapshot nor the db file of a member")
        self._page_size = first[1]
        metas = [first]
        if self._length >= 2 * self._page_size:
            metas.append(self._unpack(_META, self._page_size + _PAGE.size))
        return max((meta for meta in metas if meta[0] == _MAGIC), key=lambda meta: meta[-1])[2:]

    def _revision(self, bucket: int) -> int:
        last, *_ = next(self._bucket(bucket), (_REVISION.pack(0, b"_"), 0, 0))
        revision, separator = _REVISION.unpack_from(last.ljust(_REVISION.size))
        if separator != b"_":
            raise Damaged("it is damaged: its last revision cannot be read")
        return int(revision)

    def _bucket(self, offset: int) -> Iterator[tuple[bytes, int, int]]:
        return self._entries(self._root(offset))

    def _root(self, bucket: int) -> int:
        (root,) = self._unpack(_BUCKET, bucket)
        return root * self._page_size if root else bucket + _BUCKET.size

    def _entries(self, root: int) -> Iterator[tuple[bytes, int, int]]:
        """Yield each key below a page with its value's offset and size, the last key first."""
        for page, count in self._leaves(root, set()):
            for number in reversed(range(count)):
                element = page + _PAGE.size + number * _LEAF.size
                distance, length, size = self._unpack(_LEAF, element)
                key = element + distance
                yield self._bytes(key, min(length, _MAX_KEY)), key + length, size

    def _leaves(self, page: int, seen: set[int], depth: int = 0) -> Iterator[tuple[int, int]]:
        """Yield the offset and key count of each non-empty leaf below a page, the last first.

        `seen` holds the pages of this tree that were visited. A page that occurs twice means
        damage.
        """
        flags, count = self._unpack(_PAGE, page)
        if flags not in {_IS_BRANCH, _IS_LEAF} or depth > _MAX_DEPTH or page in seen:
            raise Damaged(f"it is damaged at byte {page:,}")
        seen.add(page)
        if flags == _IS_BRANCH:
            elements = self._bytes(page + _PAGE.size, count * _BRANCH.size)
            for (child,) in reversed([*_BRANCH.iter_unpack(elements)]):
                yield from self._leaves(child * self._page_size, seen, depth + 1)
        elif count:
            yield page, count

    def _unpack(self, layout: struct.Struct, offset: int) -> tuple[int, ...]:
        return layout.unpack(self._bytes(offset, layout.size))

    def _bytes(self, offset: int, size: int) -> bytes:
        if offset + size > self._length:
            raise Damaged("it is damaged: a page points beyond its end")
        self._stream.seek(offset)
        return self._stream.read(size)
