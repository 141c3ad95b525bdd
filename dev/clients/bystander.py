"""Idle connections from a node to etcd, which show whether an update resets its connections."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from dev.lab import Lab

_PROGRAM = """
import errno, socket, sys
held = {address: socket.create_connection((address, 2379)) for address in sys.argv[1:]}
print("connected", flush=True)
sys.stdin.read()
for address, connection in held.items():
    if connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == errno.ECONNRESET:
        print(address)
"""


@contextmanager
def without_resets(lab: Lab, number: int, members: Iterable[str]) -> Iterator[None]:
    """Require that no member resets a connection of this node. A member that stops closes it."""
    command = lab.exec_command(number, ["python3", "-ISc", _PROGRAM, *members])
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as run:
        assert run.stdout
        assert run.stdout.readline() == "connected\n"
        yield
        resetting = run.communicate()[0].split()
    assert not resetting, f"connections of node{number} were reset by {resetting}"
