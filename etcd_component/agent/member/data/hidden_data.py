"""Finds a member's data that was written while its disk was missing, and is now under the mount."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_component.agent.etcd import wal
from etcd_component.agent.system import host
from etcd_component.shared.io import files
from etcd_component.shared.protocol.facts import HiddenData

if TYPE_CHECKING:
    from collections.abc import Iterator

# See open_tree(2). Its number is the same on x86_64 and arm64.
_OPEN_TREE, _AT_FDCWD, _CLONE = 428, -100, 1


def find(data: Path) -> Iterator[HiddenData]:
    """Yield the data that the mounts above a data directory hide. This needs Linux 5.2 or later."""
    points = sorted({mount.point for mount in host.mounts()} - {"/"})
    for name in host.names_of(data / "member"):
        for point in points:
            if host.is_below(name, point) and (found := _find_under_mount(Path(point), Path(name))):
                yield found


def _find_under_mount(point: Path, member: Path) -> HiddenData | None:
    descriptor = _open_without_mounts(point.parent)
    if descriptor < 0:
        return None
    try:
        view = Path(f"/proc/self/fd/{descriptor}")
        hidden = view / member.relative_to(point.parent)
        identity = wal.identity_in(hidden)
        if not identity or (member.exists() and hidden.samefile(member)):
            return None
        written = int(max(map(files.mtime_of, files.walk(hidden)), default=0))
        return HiddenData(str(member), str(point), written, identity == wal.identity_in(member))
    finally:
        os.close(descriptor)


def _open_without_mounts(directory: Path) -> int:
    """Return a descriptor that shows the directory without the mounts below it, or -1.

    The machine's mounts do not change.
    """
    try:
        import ctypes
    except ImportError:
        return -1
    flags = _CLONE | os.O_CLOEXEC
    return int(ctypes.CDLL(None).syscall(_OPEN_TREE, _AT_FDCWD, os.fsencode(directory), flags))
