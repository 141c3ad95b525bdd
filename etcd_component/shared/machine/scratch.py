"""Temporary directories for secrets and other small files."""

from __future__ import annotations

import os
import re
import tempfile
from pathlib import Path

from etcd_component.shared.io import files
from etcd_component.shared.machine import paths


def directory(prefix: str) -> tempfile.TemporaryDirectory[str]:
    """Create a private directory in memory, below one that only root can write. Raises OSError.

    The agent's directory in /run is preferred, because a timer's service can write only there. A
    new machine lacks that directory, so /run is the fallback. Users other than root, who run this
    code on their own machines, get their usual temporary directory.
    """
    writable = [each for each in (paths.RUN, paths.RUN.parent) if os.access(each, os.W_OK)]
    if not writable:
        return tempfile.TemporaryDirectory(prefix=prefix)
    for parent in writable:
        _discard_abandoned(parent, prefix)
    return tempfile.TemporaryDirectory(prefix=f"{prefix}{os.getpid()}.", dir=writable[0])


def _discard_abandoned(parent: Path, prefix: str) -> None:
    """Delete what killed runs have left, such as a key or a decrypted backup."""
    for path in files.list_matching(parent, rf"{re.escape(prefix)}\d+\.[a-z0-9_]{{8}}"):
        if not Path("/proc", path.stem.removeprefix(prefix)).exists():
            files.discard(path)
