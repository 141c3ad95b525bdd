"""Streaming of the warnings that an update's commands write to a node's journal.

It runs `journalctl` over SSH, so `etcd-node` need not be installed.
"""

import contextlib
import socket
import subprocess
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Final

from etcd_component.debug_log.errors import ignoring
from etcd_component.model import Login
from etcd_component.remote_agent.command_line import command_line, sudo_prefix
from etcd_component.shared.io.output import JOURNAL_TAG
from etcd_component.ssh import client

_SECONDS: Final = 9
"""How long the login, and later the last lines, are waited for."""
_READY: Final = "etcd-journal-follows"
_READ: Final = f'journalctl -qa -o cat -t {JOURNAL_TAG} --since "@$start" _UID=0'
_SCRIPT: Final = (
    f"start=$(date +%s.%N); echo {_READY}; {_READ} -f & cat; kill $!; journalctl --sync; {_READ}"
)
"""A script that follows the journal until its input ends.

It then prints all entries again, because `journalctl -f` may lag behind.
"""


class Follower:
    """A background thread that passes each new journal line to a callback, at least once."""

    def __init__(self, login: Login, keys: Path, take: Callable[[str], None]) -> None:
        """Log in to the node, and start passing its journal lines to `take`.

        Temporary files go into the directory `keys`. Raises InspectionError and OSError. If the
        machine does not answer, one of these errors may be raised, or `take` may simply get no
        lines.
        """
        command = command_line([*sudo_prefix(sudo=login.sudo), "sh", "-c", _SCRIPT])
        self._ready = threading.Event()
        with client.open_temporary(login, keys) as node:
            self._socket, remote = socket.socketpair()
            with remote, contextlib.ExitStack() as on_error:
                on_error.enter_context(self._socket)
                # `ssh` ends when its input is closed, even if this process is killed. Use the
                # socket only for the output, and a pipe for the input: `ssh` makes the socket
                # non-blocking, so `cat` would fail to read from it.
                self._ssh = client.start_command(
                    node, command, stdout=remote, stderr=subprocess.DEVNULL
                )
                on_error.pop_all()
            self._reader = threading.Thread(target=self._read, args=[take], daemon=True)
            self._reader.start()
            self._ready.wait(_SECONDS)

    def _read(self, take: Callable[[str], None]) -> None:
        with ignoring(OSError), self._socket.makefile("rb") as stream:
            for line in (each.decode(errors="replace").rstrip() for each in stream):
                if self._ready.is_set():
                    take(line)
                elif line.endswith(_READY):
                    self._ready.set()
        self._ready.set()

    def close(self) -> None:
        """Wait for the last lines, and log out."""
        assert self._ssh.stdin
        with self._socket:
            self._ssh.stdin.close()
            self._reader.join(_SECONDS)
        client.abort(self._ssh)
