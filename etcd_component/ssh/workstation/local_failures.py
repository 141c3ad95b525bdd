"""Failures of the machine that runs this program: no space, no inodes, or too many open files.

They make `ssh` fail as if the remote machine were down. So callers check for them before they blame
that machine, and raise a WorkstationError, which is not recorded as a finding about the remote
machine.
"""

import contextlib
import errno
import os
import socket
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from etcd_component.shared.io import local_faults
from etcd_component.ssh.errors import WorkstationError

_OF_OPEN_FILES: Final = frozenset({errno.EMFILE, errno.ENFILE})
_FREE_SPACE: Final = "free space and inodes there (see `df -h` and `df -i`)"
_PROBE_FILES: Final = 12
_PROBE_BYTES: Final = 8192
"""The size of each file with which `require_writable` tests a directory.

Together the files are larger than what our wrapper script for `ssh` writes.
"""
_PROBING: Final = threading.Lock()
"""A lock that lets only one `require_writable` run at a time.

Parallel tests could themselves use up the disk space or the file descriptors.
"""

TOO_MANY_FILES: Final = (
    "this machine cannot open any more files. Fix: raise the limit, as with `ulimit -n 4096`, or"
    " end other programs. Then repeat the command"
)


def unwritable_error(directory: Path, cause: OSError | None = None) -> WorkstationError:
    """Return the error for a directory in which a write has failed, with the fix for its cause."""
    if cause is None:
        fix = f"{_FREE_SPACE}, or make it writable"
    elif cause.errno in _OF_OPEN_FILES:
        return WorkstationError(TOO_MANY_FILES)
    elif cause.errno in {errno.ENOSPC, errno.EDQUOT}:
        fix = _FREE_SPACE
    else:
        fix = "make it writable for this user; in a container, mount a writable volume there"
    reason = f" ({cause.strerror})" if cause else ""
    return WorkstationError(
        f"this machine cannot write to {directory}{reason}. Fix: {fix}. Then repeat the command"
    )


def require_writable(directory: Path) -> None:
    """Raise WorkstationError unless a few small files can be written in a directory."""
    try:
        with _PROBING, contextlib.ExitStack() as files:
            for _ in range(_PROBE_FILES):
                file = files.enter_context(tempfile.TemporaryFile(prefix="run-", dir=directory))
                file.write(bytes(_PROBE_BYTES))
                file.flush()
    except FileNotFoundError:
        return  # The run has ended, and has removed its directory.
    except OSError as error:
        raise unwritable_error(directory, error) from None


def temporary_directory() -> Path:
    """Return the directory for temporary files. Raises WorkstationError if none is usable."""
    try:
        return Path(tempfile.gettempdir())
    except FileNotFoundError:
        wanted = Path(os.environ.get("TMPDIR") or "/tmp")  # noqa: S108 - it is only probed
        require_writable(wanted)
        raise unwritable_error(wanted) from None


def raise_if_local(error: OSError, directory: Path | None = None) -> None:
    """Raise WorkstationError if this machine has caused the error.

    `directory` is where the failed operation was writing, if that is known.
    """
    if isinstance(error, socket.gaierror):
        # With too many open files, the resolver reports an unknown name. So test whether a socket
        # can still be opened.
        with translate_errors():
            for end in socket.socketpair():
                end.close()
        return
    if error.errno in _OF_OPEN_FILES:
        raise WorkstationError(TOO_MANY_FILES) from None
    if error.errno not in local_faults.OF_DISK:
        if directory:
            require_writable(directory)
        elif error.errno == errno.ENOENT and not error.filename:
            # `tempfile` raises ENOENT without a file name if it has no usable directory. This call
            # then raises the WorkstationError for that.
            temporary_directory()
        return
    if place := directory or _find_directory(error):
        raise unwritable_error(place, error) from None
    # The error of a write to an open file does not name that file, so test the likely directories.
    for candidate in (temporary_directory(), Path.cwd(), Path.home()):
        require_writable(candidate)
    raise WorkstationError(
        f"a write on this machine has failed ({error.strerror}). Fix: check {temporary_directory()}"
        f" and the place of the command's output, and {_FREE_SPACE}. Then repeat the command"
    ) from None


def _find_directory(error: OSError) -> Path | None:
    """Return the nearest existing directory above an error's file.

    The file's own directory may have been temporary, and removed by now.
    """
    if not isinstance(error.filename, str | Path):
        return None
    return next(filter(os.path.isdir, Path(error.filename).absolute().parents), None)


@contextlib.contextmanager
def translate_errors(directory: Path | None = None) -> Iterator[None]:
    """Turn an OSError into a WorkstationError if this machine has caused it."""
    try:
        yield
    except OSError as error:
        raise_if_local(error, directory)
        raise
