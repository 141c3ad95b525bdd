"""Whether the disk of the state has room for more states."""

import errno
import os
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from etcd_component.advice.message import with_fix
from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.errors import ReportedError
from etcd_component.state.local.files import StackFiles
from etcd_component.state.records.shortage import Shortage

_STATES: Final = 5
"""The states that a command may add: a save, the copy, two in Pulumi's history, and a spare one."""
_FILES_PER_STATE: Final = 4
"""The files that come with a state: its attributes, and a lock or a history entry with theirs."""
_SMALLEST_BYTES: Final = 16 * 1024
"""The space that these files take at least."""


def find_shortage(files: StackFiles, *, growth: int = 0) -> Shortage | None:
    """Return the shortage, unless there is room for several states of `growth` more bytes.

    What cannot be found out, as in a read-only directory, is no shortage.
    """
    if state := files.state():
        with ignoring(OSError):
            size = max(state.stat().st_size + growth, _SMALLEST_BYTES)
            if not (_is_free(files.root, size) and _is_granted(files.root, size)):
                return Shortage(files.root.parent, _STATES * size)
    return None


def require(files: StackFiles) -> None:
    """Raise ReportedError unless there is room for several states."""
    if shortage := find_shortage(files):
        raise ReportedError(with_fix(shortage.danger, shortage.remedy + ", and repeat the command"))


def _is_free(directory: Path, size: int) -> bool:
    # A file system that counts no blocks or no inodes reports a total of zero.
    disk = os.statvfs(directory)
    has_blocks = not disk.f_blocks or disk.f_bavail * disk.f_frsize >= _STATES * size
    return has_blocks and (not disk.f_files or disk.f_favail >= _STATES * _FILES_PER_STATE)


def _is_granted(directory: Path, size: int) -> bool:
    """Reserve the room for a moment, because `statvfs` does not show a user's quota."""
    try:
        with ExitStack() as files:
            for number in range(_STATES * _FILES_PER_STATE):
                file = files.enter_context(tempfile.TemporaryFile(dir=directory))
                if number < _STATES and hasattr(os, "posix_fallocate"):  # macOS lacks it.
                    os.posix_fallocate(file.fileno(), 0, size)
    except OSError as error:
        log_ignored()
        return error.errno not in {errno.ENOSPC, errno.EDQUOT}
    return True
