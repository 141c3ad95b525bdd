"""Advice for a file that cannot be written. ENOSPC may mean a lack of space or of inodes."""

from __future__ import annotations

import errno
import os
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

_FEWEST_INODES = 8
"""A file system with fewer free inodes counts as exhausted.

The limit is above 0 because a failed program frees the inodes of its temporary files, and needs
them again on its next run.
"""
_ADVICE = {
    errno.EROFS: "Mount that file system read-write (`dmesg` shows whether its disk has failed)",
    errno.EDQUOT: "Raise the disk quota there (`repquota -a` shows it)",
    errno.EIO: "Repair or replace that disk (`dmesg` shows its errors)",
    errno.EFBIG: "Raise the limit on the size of files (`ulimit -f` shows it)",
    errno.ENOMEM: "Free memory (`free` shows it)",
    errno.EMFILE: "Raise the limit on open files (`ulimit -n` shows it)",
}


def lacks_inodes(path: Path) -> bool:
    """Return whether the file system of a path, which need not exist, is out of inodes."""
    for each in (path, *path.parents):
        try:
            status = os.statvfs(each)
        except OSError:
            continue
        # A file system without a limit on inodes, such as btrfs, reports a total of 0. Do not take
        # it for exhausted.
        return status.f_files > 0 and status.f_favail < _FEWEST_INODES
    return False


def advise_on_inodes(directory: Path | str) -> str:
    """Return the text of the remedy for a lack of inodes."""
    return (
        f"free inodes by deleting files on the disk of {directory} (`df -i` counts them, and"
        " `du --inodes -x` in its mount point finds the files)"
    )


def advice(path: Path | None, number: int | None = errno.ENOSPC) -> str:
    """Return the advice for an errno. The caller ends the sentence with "and run ..."."""
    if number != errno.ENOSPC:
        return _ADVICE.get(number or 0, "Fix that")
    if path and lacks_inodes(path):
        return "That disk is out of inodes. Delete files there (`df -i` shows it)"
    return "Free space there (`df` shows it)"
