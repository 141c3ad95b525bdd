"""The types of file systems that are local. Every other type counts as remote."""

from __future__ import annotations

from pathlib import PurePath
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

_LOCAL = frozenset(
    (
        *("bcachefs", "btrfs", "ext2", "ext3", "ext4", "f2fs", "jfs", "reiserfs", "xfs", "zfs"),
        *("exfat", "fuseblk", "msdos", "ntfs", "ntfs3", "vfat"),
        *("fuse.fuse-overlayfs", "overlay", "ramfs", "rootfs", "tmpfs"),
        *("apfs", "hfs"),  # macOS
        *("lxfs", "wslfs"),  # WSL 1. Windows drives (drvfs, 9p) may be network drives.
    )
)


def find_remote_type(path: PurePath, mounts: Iterable[tuple[str, str]]) -> str:
    """Return the type of the remote file system that holds a path, or "" if the path is local.

    `path` is absolute and has no links. `mounts` are the mount points with their types, in mount
    order. The type is `unknown` if no mount covers the path.
    """
    covering = [(point, kind) for point, kind in mounts if path.is_relative_to(point)]
    if not covering:
        return "unknown"
    deepest = max(range(len(covering)), key=lambda index: (len(covering[index][0]), index))
    # A later mount on a parent directory hides the deepest one. The root hides nothing, although
    # it is listed after the mounts that were made before it became the root.
    later = (kind for point, kind in covering[deepest + 1 :] if point != "/")
    return next((kind for kind in (covering[deepest][1], *later) if kind not in _LOCAL), "")


def has_server(kind: str) -> bool:
    """Return whether a remote type is known to depend on a server, which may hang.

    Only the checks of free space ask this. They keep an unknown type, because it may be a disk that
    backups would fill.
    """
    return kind not in _LOCAL and kind.startswith(("nfs", "cifs", "smb", "ceph", "fuse", "autofs"))
