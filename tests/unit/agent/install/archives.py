"""Builds release archives."""

from __future__ import annotations

import io
import tarfile
from pathlib import Path

Entry = tuple[tarfile.TarInfo, bytes]


def entry(name: str, content: bytes = b"", kind: bytes = tarfile.REGTYPE, to: str = "") -> Entry:
    info = tarfile.TarInfo(name)
    info.type, info.size, info.linkname, info.mode = kind, len(content), to, 0o4777
    return info, content


def pack(path: Path, *entries: Entry) -> Path:
    with tarfile.open(path, "w:gz") as file:
        for info, content in entries:
            file.addfile(info, io.BytesIO(content))
    return path
