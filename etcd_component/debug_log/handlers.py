"""The destinations of the log. Only the package's own logger is configured."""

import contextlib
import errno
import logging
import os
import stat
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Final

from etcd_component.etcd_api.call_log import without_url_secrets
from etcd_component.shared.io.printable import printable

FILE_VARIABLE: Final = "ETCD_CLUSTER_LOG"
RELAY_VARIABLE: Final = "ETCD_LOG_RELAY"
"""The variable that names a temporary file for the Pulumi program's log lines.

`etcd-cluster -v` prints the lines from that file.
"""
STEPS_VARIABLE: Final = "ETCD_LOG_HAS_STEPS"
"""The variable that is set if `etcd-cluster` logs the steps' output, from Pulumi's events.

The Pulumi program then does not log that output again.
"""

Writer = Callable[[str], None]


class _LineHandler(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self.writers: Sequence[Writer] = ()
        self.previous = _LOGGER.level, _LOGGER.propagate

    def emit(self, record: logging.LogRecord) -> None:
        moment = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(record.created))
        text = printable(without_url_secrets(record.getMessage()))
        for write in self.writers:
            # Ignore a failed write, because a full disk must not stop an update.
            with contextlib.suppress(OSError):
                write(f"{moment}.{int(record.msecs):03}Z [{record.process}] {text}")


_LOGGER: Final = logging.getLogger("etcd_component")


def write_to(writers: Sequence[Writer]) -> None:
    """Replace the destinations of the log. Without any, restore the logger's previous settings."""
    handler = next((each for each in _LOGGER.handlers if isinstance(each, _LineHandler)), None)
    if writers:
        handler = handler or _LineHandler()
        handler.writers = writers
        _LOGGER.addHandler(handler)
        _LOGGER.setLevel(logging.DEBUG)
        # Do not propagate: a program's root handler prints on standard error, which Pulumi stores
        # as diagnostics.
        _LOGGER.propagate = False
    elif handler:
        _LOGGER.removeHandler(handler)
        level, _LOGGER.propagate = handler.previous
        _LOGGER.setLevel(level)


def path_in(variable: str) -> str:
    """Return the absolute path that a variable names, with links unresolved; empty if unset."""
    path = os.environ.get(variable, "")
    return path and str(Path(os.path.expanduser(path)).absolute())  # noqa: PTH111 - never raises


def file_writers(*variables: str, warn: Callable[[str], None]) -> list[Writer]:
    """Return a writer for the file of each variable that is set, or warn if it is unusable."""
    writers: list[Writer] = []
    for variable in variables:
        try:
            if path := path_in(variable):
                _append(path, "", end="")
                writers.append(partial(_append, path))
        except OSError as error:
            reason = "it is a symbolic link" if error.errno == errno.ELOOP else error.strerror
            warn(
                f"no log is written to {os.environ[variable]} ({reason}). Fix: set {variable} to a"
                " new file in a directory that you can write to"
            )
    return writers


def _append(path: str, line: str, end: str = "\n") -> None:
    """Append with a single write, so that the lines of two processes never mix."""
    # Open with O_NONBLOCK, because opening a named pipe would otherwise wait for a reader.
    flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_NOFOLLOW | os.O_NONBLOCK
    descriptor = os.open(path, flags, 0o600)
    try:
        status = os.fstat(descriptor)
        if not stat.S_ISREG(status.st_mode):
            raise OSError(errno.EINVAL, "it is not a regular file")
        if status.st_uid != os.geteuid():
            raise OSError(errno.EPERM, "it belongs to another user")
        if status.st_mode & 0o077:
            os.fchmod(descriptor, 0o600)
        os.write(descriptor, (line + end).encode())
    finally:
        os.close(descriptor)
