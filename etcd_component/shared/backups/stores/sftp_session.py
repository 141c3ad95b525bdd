"""One `sftp` process that runs many batches of commands.

A login for each batch would hit the rate limits of firewalls: `ufw limit ssh` blocks the sixth
connection within 30 seconds. The process ends when its standard input closes, so it does not
outlive this program, even if this program is killed.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import weakref
from typing import TYPE_CHECKING

from etcd_component.etcd_api.call_log import logged

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

_ECHO = "sftp> "
_LAST_COMMAND, _LAST_LINE = "version", "SFTP protocol version "
"""A command that ends each batch and needs no request to the server, and what it prints."""
_CLOSE_SECONDS = 5


class Ended(Exception):
    """The process has ended: the login, the connection or a command has failed.

    The text is what it printed during the last batch.
    """


class SftpSession:
    """A session of `sftp`, which starts closed.

    A failed batch closes the session again, and so does garbage collection.
    """

    def __init__(self) -> None:
        self._process: subprocess.Popen[str] | None = None

    @property
    def is_open(self) -> bool:
        """Whether the session was opened, and no batch has failed since."""
        return self._process is not None

    def open(self, arguments: Sequence[str]) -> None:
        """Start `sftp` and wait for the login. Raises Ended, OSError."""
        self._process = subprocess.Popen(
            ["sftp", "-b-", *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={"PATH": os.environ.get("PATH", os.defpath), "LC_ALL": "C"},
            text=True,
            errors="replace",
        )
        self._close = weakref.finalize(self, _end, self._process)
        self.run(())

    def run(self, commands: Iterable[str]) -> list[str]:
        """Run commands and return their output lines. Raises Ended.

        A command with `-` in front may fail without ending the session.
        """
        process = self._process
        assert process
        try:
            with logged("sftp"):
                return _exchange(process, commands)
        except BaseException:
            self._process = None
            process.terminate()
            self._close()
            raise


def _exchange(process: subprocess.Popen[str], commands: Iterable[str]) -> list[str]:
    assert process.stdin
    assert process.stdout
    # Ignore a broken pipe: the process has then ended, and its output, which is read below, says
    # why.
    with contextlib.suppress(BrokenPipeError):
        process.stdin.write("\n".join((*commands, _LAST_COMMAND, "")))
        process.stdin.flush()
    lines: list[str] = []
    for line in process.stdout:
        if line.startswith(_LAST_LINE):
            return lines
        if not line.startswith(_ECHO):
            lines.append(line.rstrip())
    raise Ended("\n".join(lines))


def _end(process: subprocess.Popen[str]) -> None:
    with contextlib.suppress(BrokenPipeError), process:
        assert process.stdin
        process.stdin.close()
        try:
            process.wait(_CLOSE_SECONDS)
        except subprocess.TimeoutExpired:
            process.terminate()
