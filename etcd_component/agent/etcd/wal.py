"""Reading etcd's WAL: which member wrote it, and its last entry.

A file is a sequence of frames. A frame has a length of 8 bytes, little-endian, whose highest byte
is the padding, and a record with type, checksum and data (protobuf; etcd's wal/walpb/record.proto).
"""

from __future__ import annotations

import contextlib
import os
import re
import struct
from itertools import islice
from typing import TYPE_CHECKING, BinaryIO, NamedTuple

from etcd_component.agent.runtime import markers
from etcd_component.shared.io import files
from etcd_component.shared.restore import protobuf

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from etcd_component.agent.decide.node_state import NodeState
    from etcd_component.shared.machine.paths import Paths

_METADATA, _ENTRY, _STATE, _SNAPSHOT = 1, 2, 3, 5
_TYPE, _DATA = 1, 3
"""Field numbers of a record."""
_ENTRY_TYPE, _SNAPSHOT_TYPE = (protobuf.encode({_TYPE: kind}) for kind in (_ENTRY, _SNAPSHOT))
"""The first bytes of an entry record and of a snapshot record."""
_SNAPSHOT_START = re.compile(_SNAPSHOT_TYPE + rb"(?<=..\0{5}[\0\x80-\x87]..)", re.DOTALL)
"""A pattern for the beginning of a snapshot record, preceded by the length of a short frame."""
_IDS = (1, 2)
"""The field numbers of the IDs of the member and of its cluster."""
_SNAPSHOT_INDEX = 1
_TERM = 2
_REQUEST = 4
_INDEX = 3
"""The field number of an entry's index, and of the commit index in a state."""
_HEAD = 64
"""The number of bytes that are read of each record."""
_BUFFER = 1 << 16
_CHUNK = 1 << 21
_SAMPLE_FRAMES = 5000
"""The number of frames after which `reaches` stops reading a file that shows no truncation."""
_FIRST_FRAMES = 9
"""The number of frames to search for a file's metadata, which is near its beginning."""
_FIRST_FILE = f"{0:016x}-{0:016x}.wal"
_LENGTH_BITS = (1 << 56) - 1
_NAMED = re.compile(r"[0-9a-f]*-([0-9a-f]{16})\.(snap|wal)")


def identity_in(member: Path) -> str:
    """Return the IDs of the member and the cluster that wrote a `member` directory, or "".

    Each ID is written as the bytes of its varint, joined by dots, with a space between the two.
    """
    return " ".join(".".join(map(str, protobuf.encode_varint(each))) for each in _ids(member))


def cluster_id(data: Path) -> int:
    """Return the ID of the cluster that wrote the WAL, or 0 if it is unknown."""
    ids = _ids(data / "member")
    return ids[1] if ids else 0


def _ids(member: Path) -> list[int]:
    """Return the IDs of the member and of its cluster, or [] if they are unknown."""
    for kind, content in islice(_records(member), _FIRST_FRAMES):
        if kind == _METADATA:
            return [content[field] for field in _IDS] if content.keys() >= {*_IDS} else []
    return []


class Log(NamedTuple):
    """The outline of the raft log in a WAL file."""

    last: int = 0
    """The index of its last entry."""
    committed: int = 0
    """The index of the last entry that it records as committed."""
    terms: tuple[tuple[int, int], ...] = ()
    """Each term with the index of its first entry, in order."""


def read_outline(data: Path) -> Log:
    """Read the outline of a member's last WAL file. A full file takes seconds."""
    last = committed = 0
    terms: list[tuple[int, int]] = []
    for kind, content in _records(data / "member"):
        if kind == _STATE:
            committed = content.get(_INDEX, committed)
        elif kind == _SNAPSHOT and terms and content.get(_TERM, 0) > terms[-1][0]:
            # A snapshot from the leader covers entries that this log never had, so take the new
            # term from the snapshot.
            terms.append((content[_TERM], content.get(_SNAPSHOT_INDEX, last)))
        elif kind == _ENTRY:
            term, last = content.get(_TERM, 0), content.get(_INDEX, last)
            # An entry overwrites all earlier entries from its index on, so drop the terms that
            # began there.
            while terms and terms[-1][1] >= last:
                terms.pop()
            if not terms or terms[-1][0] != term:
                terms.append((term, last))
    return Log(last, committed, tuple(terms))


def entries_after(member: Path, index: int) -> Iterator[tuple[int, bytes]]:
    """Yield the index and the request of each entry after `index`, the last entry first."""
    for piece in sorted((member / "wal").glob("*.wal"), reverse=True):
        with contextlib.suppress(OSError), piece.open("rb") as stream:
            for start, length in reversed([*_frames(stream)]):
                stream.seek(start)
                record = stream.read(length)
                kind, numbers = _parse_record(record)
                if kind != _ENTRY or _INDEX not in numbers:
                    continue
                if numbers[_INDEX] <= index:
                    return
                entry = protobuf.leading_fields(protobuf.leading_fields(record)[_DATA])
                if isinstance(entry.get(_REQUEST), bytes):
                    yield numbers[_INDEX], entry[_REQUEST]


def is_blank(data: Path) -> bool:
    """Return whether etcd created the WAL, but ended before it saved its first raft state.

    Raft sends nothing before that, so the member has neither voted nor acknowledged an entry.
    """
    if [path.name for path in (data / "member" / "wal").glob("*.wal")] != [_FIRST_FILE]:
        return False
    is_whole = False
    for kind, _ in _records(data / "member"):
        if kind == _STATE:
            return False
        is_whole = is_whole or kind == _SNAPSHOT
    return is_whole


def highest_entry(data: Path) -> int:
    """Return the highest raft index in a member's data, by file names and the last WAL file."""
    names = (_NAMED.fullmatch(path.name) for path in files.walk(data / "member"))
    highest = max((int(match[1], 16) for match in names if match), default=0)
    return max(highest, read_outline(data).last)


def note_identity(paths: Paths, state: NodeState, data: Path) -> bool:
    """Record the member ID and cluster ID from the WAL, and return whether any are recorded.

    Call this only while the data is known to be this member's.
    """
    identity = identity_in(data / "member")
    if identity and identity != state.data_ids:
        # etcd flushes its files, but not every directory that leads to them. Flush the directories
        # first, so that a power cut cannot lose the data but keep the record.
        files.synchronize(data / "member" / "snap", data / "member", data)
        markers.note_identity(paths, identity)
    return bool(identity) or state.has_written_data


def is_data_of_another_member(state: NodeState, data: Path) -> bool:
    """Return whether the data belongs to another member of the same cluster.

    With such data, this member would run as a duplicate of the other one and vote in its name. Data
    of another cluster, such as a restored snapshot, is allowed: a person has chosen it.
    """
    noted = state.data_ids.split()
    written = identity_in(data / "member").split()
    return len(noted) == len(written) == 2 and noted[1] == written[1] and noted[0] != written[0]  # noqa: PLR2004


def first_replayed_file(first_entries: Sequence[int], covered: int) -> int:
    """Return the position of the first WAL file that etcd reads, given each file's first index.

    etcd skips files whose successor starts at or before the latest raft snapshot, `covered`.
    """
    return max(
        (number for number, first in enumerate(first_entries) if first <= covered), default=0
    )


def numbered_files(directory: Path, kind: str) -> list[tuple[int, Path]]:
    """Return the files of one kind in etcd's order, each with the index from its name."""
    named = re.compile(rf"[0-9a-f]{{16}}-([0-9a-f]{{16}})\.{kind}")
    matches = ((named.fullmatch(path.name), path) for path in sorted(directory.glob(f"*.{kind}")))
    return [(int(match[1], 16), path) for match, path in matches if match]


def reaches(piece: Path, position: int) -> bool:
    """Return whether a WAL file has complete frames up to this position. Raises OSError.

    Following all frames takes a second. So after `_SAMPLE_FRAMES` frames, the rest is assumed to be
    complete unless the file shows signs of a truncation.
    """
    with piece.open("rb", _BUFFER) as stream:
        for number, (start, length) in enumerate(_frames(stream)):
            if start + length + -length % 8 >= position:
                return True
            if number == _SAMPLE_FRAMES and not _has_gap(piece, position):
                return True
    return position == 0


def _has_gap(piece: Path, position: int) -> bool:
    """Return whether the file shows signs of a truncation before `position`.

    A truncated file lacks the last bytes, or has a hole if etcd has written to it since.
    """
    with piece.open("rb", 0) as stream:
        last = os.pread(stream.fileno(), _HEAD, position - _HEAD)
        return not any(last) or stream.seek(0, os.SEEK_HOLE) < position


def can_replay_from(member: Path, index: int) -> bool:
    """Return whether etcd could replay the WAL from a Raft snapshot at this index.

    A replay fails if the WAL files from that index on were purged, or if a snapshot from the leader
    or a restore has skipped entries since. Raises OSError.
    """
    pieces = numbered_files(member / "wal", "wal")
    if not pieces or pieces[0][0] > index:
        return False
    replayed = [
        piece for _, piece in pieces[first_replayed_file([first for first, _ in pieces], index) :]
    ]
    if not any(_may_have_snapshot_after(piece, index) for piece in replayed):
        return True
    entry = b""
    for piece in replayed:
        # Compare only the first bytes of each record, because decoding all would take seconds.
        for head in _heads(piece):
            if head.startswith(_ENTRY_TYPE):
                entry = head
            elif head.startswith(_SNAPSHOT_TYPE):
                reached = max(index, _parse_record(entry)[1].get(_INDEX, 0))
                if _parse_record(head)[1].get(_SNAPSHOT_INDEX, 0) > reached:
                    return False
    return True


def _may_have_snapshot_after(piece: Path, index: int) -> bool:
    """Return whether the file has bytes that look like a snapshot record after `index`.

    This search is far faster than following the frames, but a client's value can match it too.
    """
    with piece.open("rb", 0) as stream:
        for offset in range(0, stream.seek(0, os.SEEK_END), _CHUNK):
            chunk = os.pread(stream.fileno(), _CHUNK + 2 * _HEAD, offset)
            # Stop at a chunk of zeros: the rest of the file is preallocated space.
            if chunk == bytes(len(chunk)):
                break
            for match in _SNAPSHOT_START.finditer(chunk):
                (length,) = struct.unpack_from("<I", chunk, match.start() - 8)
                head = chunk[match.start() : match.start() + min(length, _HEAD)]
                if _parse_record(head)[1].get(_SNAPSHOT_INDEX, 0) > index:
                    return True
    return False


def _heads(piece: Path) -> Iterator[bytes]:
    """Yield the first bytes of each complete record in a WAL file. Raises OSError."""
    with piece.open("rb", _BUFFER) as stream:
        for _, length in _frames(stream):
            yield stream.read(min(length, _HEAD))


def _records(member: Path) -> Iterator[tuple[int, dict[int, int]]]:
    """Yield the complete and readable records in the last WAL file of a `member` directory."""
    piece = max((member / "wal").glob("*.wal"), default=None)
    if piece is None:
        return
    with contextlib.suppress(OSError):
        yield from map(_parse_record, _heads(piece))


def _frames(stream: BinaryIO) -> Iterator[tuple[int, int]]:
    """Yield the offset and length of each complete record, with the stream at that offset."""
    size = stream.seek(0, 2)
    at = 0
    while at + 8 <= size:
        stream.seek(at)
        (head,) = struct.unpack("<Q", stream.read(8))
        length = head & _LENGTH_BITS
        padding = (head >> 56) & 0x7 if head >> 63 else 0
        # Preallocated space is zero; a record beyond the end of the file is incomplete.
        if length == 0 or at + 8 + length > size:
            return
        yield at + 8, length
        at += 8 + length + padding


def _parse_record(record: bytes) -> tuple[int, dict[int, int]]:
    """Return the type of a record and the numbers in its data, given its first bytes."""
    fields = protobuf.leading_fields(record)
    data = fields.get(_DATA)
    content = protobuf.leading_fields(data) if isinstance(data, bytes) else {}
    numbers = {field: value for field, value in content.items() if isinstance(value, int)}
    return fields.get(_TYPE, 0), numbers
