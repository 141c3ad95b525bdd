"""Temporary directories for secrets and other small files."""

from __future__ import annotations

import os
import tempfile

from etcd_component.shared.machine import paths


def directory(prefix: str) -> tempfile.TemporaryDirectory[str]:
    """A private directory in memory, below one that only root can write. Raises OSError.

    A timer's service can write only to the agent's own directory, which a new machine lacks. Users
    other than root, who run this code on their own machines, get their usual temporary directory.
    """
    writable = (each for each in (paths.RUN, paths.RUN.parent) if os.access(each, os.W_OK))
    return tempfile.TemporaryDirectory(prefix=prefix, dir=next(writable, None))
