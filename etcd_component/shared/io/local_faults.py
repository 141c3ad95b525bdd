"""Faults of the machine that runs this code, such as a full disk or a missing program.

They make a download, a decryption or a restore fail as if the network, the key or the backup were
at fault. So callers look for them before they blame any of those.
"""

from __future__ import annotations

import errno
import os
import signal
from pathlib import Path

from etcd_component.shared.io import write_errors

OF_DISK = (errno.ENOSPC, errno.EDQUOT, errno.EROFS)
"""The errors of a disk that is full or read-only."""
_OF_WRITES = (*OF_DISK, errno.EFBIG)
_SHORTAGES = (*_OF_WRITES, errno.ENOMEM, errno.EMFILE, errno.ENFILE)
"""The errors that neither a remote machine nor the content of a file can cause."""
_CANNOT_RUN = {126, 127}
"""The exit statuses of a program that cannot be executed, or is missing."""
_WORDINGS = {
    **{os.strerror(number).lower(): number for number in (*_SHORTAGES, errno.EIO)},
    "out of memory": errno.ENOMEM,  # Go
    "have enough free space": errno.ENOSPC,  # apt-get
    "more space on the": errno.ENOSPC,  # rpm
}
"""The words in which programs report a fault of their machine."""


def is_shortage(error: object) -> bool:
    """Return whether an error means that this machine cannot write, or lacks memory or files."""
    return isinstance(error, OSError) and error.errno in _SHORTAGES


def describe(error: OSError, directory: Path | None = None) -> str:
    """Return an error of this machine with its place and its fix.

    `directory` is where the failed operation was working. The error of a write to an open file
    names no place.
    """
    place = Path(str(error.filename)) if error.filename else directory
    where = f" ({place})" if place else ""
    advice = write_errors.advice(place, error.errno)
    return f"{error.strerror or error}{where}. {advice} and run this again"


def find_in_output(program: str, status: int, output: str, directory: Path | None = None) -> str:
    """Return the fault of this machine that made a program fail, with its fix; "" if none did.

    `status` is negative for a signal. The program must have run in the C locale.
    """
    if status in _CANNOT_RUN:
        return (
            f"{program} cannot be run on this machine ({output.strip()}). Install it, or make it"
            " executable, and run this again"
        )
    if status == -signal.SIGKILL:
        return (
            f"{program} was killed, as when this machine runs out of memory (`dmesg` shows that)."
            " Free memory and run this again"
        )
    named = (number for words, number in _WORDINGS.items() if words in output.lower())
    number = errno.EFBIG if status == -signal.SIGXFSZ else next(named, 0)
    if not number:
        return ""
    is_on_disk = number in {*_OF_WRITES, errno.EIO}
    reason = describe(OSError(number, os.strerror(number)), directory if is_on_disk else None)
    return f"{program} has failed because of this machine: {reason}"
