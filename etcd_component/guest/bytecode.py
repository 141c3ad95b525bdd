"""The cache of the guest's compiled modules. To compile them takes a third of a visit."""

from __future__ import annotations

import contextlib
import marshal
import os
import stat
import sys
from collections.abc import Mapping
from pathlib import Path
from types import CodeType

DIRECTORY = Path("/run/etcd-client")
"""Only a delivery creates it, so a server without one gets no cache."""


def cached(sources: Mapping[str, str], digest: str) -> dict[str, CodeType]:
    """Return the code of the modules with this digest; nothing if there is no safe place for it."""
    if not _is_private():
        return {}
    file, header = DIRECTORY / "bytecode", f"{digest} {sys.version}\n".encode()
    with contextlib.suppress(OSError, EOFError, ValueError, TypeError):
        stored = file.read_bytes()
        if stored.startswith(header):
            return dict(marshal.loads(stored[len(header) :]))  # noqa: S302 - only root can write it
    code = {name: compile(text, name, "exec", dont_inherit=True) for name, text in sources.items()}
    new = file.with_suffix(f".{os.getpid()}")
    with contextlib.suppress(OSError):
        try:
            new.write_bytes(header + marshal.dumps(code))
            new.replace(file)
        finally:
            new.unlink(missing_ok=True)
    return code


def _is_private() -> bool:
    with contextlib.suppress(OSError):
        found = DIRECTORY.lstat()
        return (found.st_uid, found.st_mode) == (os.geteuid(), stat.S_IFDIR | stat.S_IRWXU)
    return False
