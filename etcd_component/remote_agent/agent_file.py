"""Packs the agent, `etcd-node`, into one zip archive that Python can run, reproducibly."""

import hashlib
import io
import os
import tempfile
import threading
import zipfile
from functools import cache
from pathlib import Path

PACKAGES = ("advice", "agent", "etcd_api", "shared")
_DIRECTORY = Path(".etcd-node")
PATH = str(_DIRECTORY / "agent")
"""Where `put` writes the archive."""
_TIMESTAMP = (1980, 1, 1, 0, 0, 0)
"""The fixed date of every file in the archive, which is the earliest that zip allows."""

_MAIN = """\
import sys

if sys.version_info < (3, 9):
    sys.exit("etcd-node: this machine has Python %d.%d, and 3.9 is needed" % sys.version_info[:2])

from etcd_component.agent.system import importer

importer.install(__loader__.archive)
from etcd_component.agent.__main__ import main

sys.exit(main())
"""

_PACKING = threading.Lock()


def agent() -> bytes:
    """Return the archive, which serves both nodes and the monitor.

    The file name under which it is installed makes it `etcd-node` or `etcd-monitor`. The bytes must
    be the same on every colleague's machine. So line endings are normalised, and the archive is not
    compressed, because the result would depend on the version of zlib.
    """
    # The threads of all nodes ask at once, and `cache` alone would let each of them pack.
    with _PACKING:
        return _pack_own()


@cache
def _pack_own() -> bytes:
    return pack(Path(__file__).parents[1])


def pack(directory: Path) -> bytes:
    """Return an archive of the agent's packages in `directory`."""
    contents = {"__main__.py": _MAIN.encode(), "etcd_component/__init__.py": b""}
    for package in PACKAGES:
        for path in (directory / package).rglob("*.py"):
            # Skip the lock files of editors, which are dangling links.
            if path.is_file():
                text = path.read_text(encoding="utf-8")
                contents[f"etcd_component/{path.relative_to(directory).as_posix()}"] = text.encode()
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_STORED) as archive:
        for name in sorted(contents):
            entry = zipfile.ZipInfo(name, _TIMESTAMP)
            entry.create_system = 3  # Unix, also when built elsewhere
            entry.external_attr = 0o644 << 16
            archive.writestr(entry, contents[name])
    return buffer.getvalue()


@cache
def sha256() -> str:
    """Return the archive's SHA-256 in hexadecimal."""
    return hashlib.sha256(agent()).hexdigest()


def put() -> str:
    """Write the archive below the working directory; return its relative path. Raises OSError.

    Pulumi records the path, and a relative one is the same in every checkout.
    """
    _DIRECTORY.mkdir(exist_ok=True)
    _replace(_DIRECTORY / ".gitignore", b"*\n")
    return str(_replace(Path(PATH), agent()))


def _replace(path: Path, content: bytes) -> Path:
    """Write a file atomically, because another run may read it at the same time."""
    if path.is_file() and path.read_bytes() == content:
        return path
    descriptor, name = tempfile.mkstemp(dir=path.parent)
    with os.fdopen(descriptor, "wb") as stream:
        stream.write(content)
    Path(name).chmod(0o644)
    Path(name).replace(path)
    return path
