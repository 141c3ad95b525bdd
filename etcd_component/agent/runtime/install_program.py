"""Installing the running agent on this machine.

The installed file is a shell script that finds a Python (`launcher`), followed by a zip archive
with the source and its byte code.
"""

from __future__ import annotations

import hashlib
import importlib.util
import io
import marshal
import os
import stat
import struct
import sys
import zipfile
from pathlib import Path

from etcd_component.agent.runtime import launcher
from etcd_component.agent.system import importer
from etcd_component.shared.io import files
from etcd_component.shared.io.output import refuse
from etcd_component.shared.machine.paths import PROGRAM

_MODE = 0o755
_MAGIC = importlib.util.MAGIC_NUMBER.hex()
_COMMENT = 64 + 1 + len(_MAGIC) + 1 + 64
"""The length in bytes of the archive's comment.

It has the checksum of the uploaded file, the version of the byte code, and the checksum of the
body.
"""


def install(path: Path) -> None:
    """Install this program at a path, unless it is already there. Raises Refusal, OSError.

    Python would compile a plain archive again at each start, so the byte code for this interpreter
    is stored beside the source. Other interpreters use the source.
    """
    running = Path(sys.argv[0])
    sent, there = files.read_bytes(running), files.read_bytes(path)
    desired = (_checksum(sent), _MAGIC)
    has_launcher = there.startswith(launcher.script(sys.executable))
    if has_launcher and _read_comment(there) == desired and _is_ours(path):
        return
    try:
        content = build_content(sent, sys.executable)
    except zipfile.BadZipFile:
        refuse(f"{running} is not the program as it was packed; run `pulumi up` to upload it")
    files.make_directory(path.parent)
    files.atomic_write(path, content, _MODE)


def build_content(sent: bytes, interpreter: str) -> bytes:
    """Return the content to install, built from an uploaded or an installed program.

    Raises BadZipFile.
    """
    with zipfile.ZipFile(io.BytesIO(sent)) as archive:
        names = [name for name in archive.namelist() if name.endswith(".py")]
        sources = {name: archive.read(name) for name in names}
    body = _pack_with_byte_code(launcher.script(interpreter), sources)
    comment = f"{_checksum(sent)} {_MAGIC} {hashlib.sha256(body).hexdigest()}"
    return body[:-2] + struct.pack("<H", _COMMENT) + comment.encode()


def installed_sha256(path: Path = PROGRAM) -> str:
    """Return the SHA-256 of the upload from which the installed program was built.

    That checksum is read from the archive's comment. If the installed file was changed since,
    return the SHA-256 of its present content instead, which does not match the upload's. Return ""
    if the file is missing or empty.
    """
    content = files.read_bytes(path)
    return _checksum(content) if content else ""


def _checksum(content: bytes) -> str:
    return _read_comment(content)[0] or hashlib.sha256(content).hexdigest()


def _read_comment(content: bytes) -> tuple[str, str]:
    """Return the upload's checksum and the byte code version from an installed archive.

    Both are empty if the comment is missing or does not match the body.
    """
    body, comment = content[:-_COMMENT], content[-_COMMENT:]
    if body[-2:] == struct.pack("<H", _COMMENT):
        fields = comment.decode(errors="replace").split(" ")
        if fields[-1] == hashlib.sha256(body[:-2] + b"\0\0").hexdigest():
            return fields[0], fields[1]
    return "", ""


def _is_ours(path: Path) -> bool:
    """Return whether the file belongs to this user and has mode 755."""
    status = path.lstat()
    return (status.st_mode, status.st_uid) == (stat.S_IFREG | _MODE, os.geteuid())


def _pack_with_byte_code(start: bytes, sources: dict[str, bytes]) -> bytes:
    packed = io.BytesIO(start)
    packed.seek(0, io.SEEK_END)
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_STORED) as archive:
        for name, source in sources.items():
            code = importer.compile_module(name, source)
            # The flags (1) mark an unchecked hash-based .pyc, so Python never compares the hash of
            # the source. That hash stays zero, because some Pythons of RHEL cannot compute it in
            # FIPS mode.
            head = importlib.util.MAGIC_NUMBER + struct.pack("<IQ", 1, 0)
            byte_code = head + marshal.dumps(code)
            for entry, content in ((name, source), (f"{name}c", byte_code)):
                archive.writestr(zipfile.ZipInfo(entry), content)
    return packed.getvalue()
