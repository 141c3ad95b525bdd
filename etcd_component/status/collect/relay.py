"""Connections to a member through a node, for client ports that are closed to this machine.

Each connection sends a small script to the node, which copies the bytes, so no installed agent is
needed. TLS runs from here to etcd: the script sees neither the client's key nor a password.
"""

import socket
import subprocess
import threading
from typing import Final

from etcd_component.etcd_api.errors import Unreachable
from etcd_component.remote_agent import command_line
from etcd_component.ssh import client
from etcd_component.ssh.client import SshClient
from etcd_component.ssh.errors import InspectionError, NoLoginError
from etcd_component.ssh.workstation import local_failures

_LOGIN_SECONDS: Final = 7
_MARK: Final = "etcd-relay:"
_MAX_LINES, _MAX_LINE = 1000, 4096
"""Limits on what the login shell's startup files may print before the script runs."""


class NoRelayError(Unreachable):
    """The relay script did not start on the node, so the member's port was not tried."""

    def __init__(self) -> None:
        """Set the fixed message."""
        super().__init__("no connection through its node")


class RelayedError(Unreachable):
    """The node has tried the member's port, and could not connect."""


def dial(node: SshClient, host: str, port: int, seconds: float) -> socket.socket:
    """Return a TCP connection that the node opens within `seconds`.

    Raises Unreachable and OSError.
    """
    command, script = command_line.script("relay", [_MARK, host, str(port), str(seconds)])
    with local_failures.translate_errors():
        local, remote = socket.socketpair()
    with remote:
        # The socket is the input and output of `ssh`, so `ssh` ends when the caller closes the
        # returned connection.
        try:
            process = client.start_command(node, command, remote, remote, subprocess.DEVNULL)
        except (NoLoginError, InspectionError):
            local.close()
            raise NoRelayError from None
    try:
        local.settimeout(_LOGIN_SECONDS + seconds)
        local.sendall(script)
        _await_connection(local)
    except (OSError, Unreachable):
        local.close()
        client.abort(process)
        raise
    threading.Thread(target=process.wait, daemon=True).start()  # Reaps `ssh`, and logs its end.
    return local


def _await_connection(local: socket.socket) -> None:
    # Read unbuffered, because a buffer could swallow the first bytes of the connection.
    with local.makefile("rb", buffering=0) as output:
        for _ in range(_MAX_LINES):
            line = output.readline(_MAX_LINE).decode(errors="replace")
            _, mark, problem = line.partition(_MARK)
            if problem.strip():
                raise RelayedError(problem.strip())
            if mark:
                return
    raise NoRelayError
