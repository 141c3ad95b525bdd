"""Whether a file of Pulumi was written to its end."""

import gzip
import io
import json
import re
import zlib
from pathlib import Path
from typing import IO, Any, Final

from etcd_component.debug_log.errors import expecting

_GZIP: Final = bytes.fromhex("1f8b")
_ZSTD: Final = bytes.fromhex("28b52ffd")
_END: Final = re.compile(rb'\],\s*"metadata":\s*\{\}\s*\}\s*\}\s*\}\s*\Z')
"""The usual end of a state: its last list, its empty metadata, and three enclosing objects."""
_TAIL_BYTES: Final = 128
_CHUNK_BYTES: Final = 1 << 20
_UNREADABLE: Final = (ValueError, EOFError, gzip.BadGzipFile, zlib.error)


def is_complete(stream: IO[bytes]) -> bool:
    """Return whether a state has its end. Raises OSError.

    An update asks after each save, so this parses only a plain state with an unusual end.
    """
    start = stream.read(len(_ZSTD))
    if start == _ZSTD:
        return _has_last_block(stream)
    stream.seek(0)
    with expecting(*_UNREADABLE):
        if start.startswith(_GZIP):
            with gzip.open(stream) as unpacked:
                while unpacked.read(_CHUNK_BYTES):
                    pass
            return True
        stream.seek(max(stream.seek(0, io.SEEK_END) - _TAIL_BYTES, 0))
        if _END.search(stream.read()):
            return True
        stream.seek(0)
        return isinstance(json.load(stream), dict)
    return False


def is_whole(file: Path) -> bool:
    """Return whether all of a file parses; with zstd, whether it has its end. Raises OSError."""
    if not is_zstd(file):
        return parse(file) is not None
    with file.open("rb") as stream:
        return is_complete(stream)


def is_zstd(file: Path) -> bool:
    """Return whether a file has the compression that Python cannot unpack. Raises OSError."""
    with file.open("rb") as stream:
        return stream.read(len(_ZSTD)) == _ZSTD


def parse(file: Path) -> dict[str, Any] | None:
    """Return the object in a plain or gzipped file; None if it is damaged. Raises OSError."""
    content = file.read_bytes()
    with expecting(*_UNREADABLE):
        value = json.loads(gzip.decompress(content) if content.startswith(_GZIP) else content)
        return value if isinstance(value, dict) else None
    return None


def _has_last_block(stream: IO[bytes]) -> bool:
    """Follow the block headers of a zstd frame, from behind its magic number (RFC 8878, 3.1.1)."""
    flags = int.from_bytes(stream.read(1))
    is_one_segment, has_checksum = flags >> 5 & 1, flags >> 2 & 1
    window, dictionary = 1 - is_one_segment, (0, 1, 2, 4)[flags & 3]
    content_size = (is_one_segment, 2, 4, 8)[flags >> 6]
    stream.seek(window + dictionary + content_size, io.SEEK_CUR)
    header_bytes = 3
    while len(raw := stream.read(header_bytes)) == header_bytes:
        header = int.from_bytes(raw, "little")
        is_last, repeats_one_byte = header & 1, header >> 1 & 3 == 1
        end = stream.seek(1 if repeats_one_byte else header >> 3, io.SEEK_CUR)
        if is_last:
            return end + 4 * has_checksum == stream.seek(0, io.SEEK_END)
    return False
