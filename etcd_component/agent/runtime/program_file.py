"""The checksums at the end of an installed program.

An agent that was sent along compiles this module at each call, so it imports no other of ours.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import stat
import struct
from importlib.util import MAGIC_NUMBER
from pathlib import Path

MODE = 0o755
_MAGIC = MAGIC_NUMBER.hex()
_COMMENT = 64 + 1 + len(_MAGIC) + 1 + 64
"""Bytes: checksum of the uploaded file, version of the byte code, checksum of the body."""


def with_checksums(body: bytes, sent: bytes) -> bytes:
    """Return the archive that was compiled from `sent`, with the checksums as its comment."""
    comment = f"{checksum(sent)} {_MAGIC} {hashlib.sha256(body).hexdigest()}"
    return body[:-2] + struct.pack("<H", _COMMENT) + comment.encode()


def checksum(content: bytes) -> str:
    """Return a program's checksum as uploaded; a different one if it was changed."""
    return _noted(content)[0] or hashlib.sha256(content).hexdigest()


def compiled_copy(running: str | Path, installed: str | Path) -> bytes:
    """Return the installed program if it is the running one, intact and compiled for this Python.

    Otherwise return nothing, also if another user could have written it.
    """
    with contextlib.suppress(OSError):
        if _is_ours(os.lstat(installed)):  # Opening a pipe would block.
            with Path(installed).open("rb") as file:
                content = file.read() if _is_ours(os.fstat(file.fileno())) else b""
            if _noted(content) == (checksum(Path(running).read_bytes()), _MAGIC):
                return content
    return b""


def _noted(content: bytes) -> tuple[str, str]:
    """The checksum as uploaded and the byte code version of an installed archive, or empty."""
    body, comment = content[:-_COMMENT], content[-_COMMENT:]
    if body[-2:] == struct.pack("<H", _COMMENT):
        fields = comment.decode(errors="replace").split(" ")
        if fields[-1] == hashlib.sha256(body[:-2] + b"\0\0").hexdigest():
            return fields[0], fields[1]
    return "", ""


def _is_ours(status: os.stat_result) -> bool:
    """Whether everyone can run the file and only its owner, who is this user, can write it."""
    return (status.st_mode, status.st_uid) == (stat.S_IFREG | MODE, os.geteuid())
