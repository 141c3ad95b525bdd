"""Ports for servers that tests start."""

from __future__ import annotations

import functools
import socket
import subprocess

from dev.waiting import eventually
from tests.support.running.waiting import NEVER


def free_port() -> int:
    """A free port on the loopback address."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def closed_port() -> int:
    """Return a loopback port that refuses connections, and that no other process can open."""
    return int(_unused_socket().getsockname()[1])


@functools.cache
def _unused_socket() -> socket.socket:
    bound = socket.socket()
    bound.bind(("127.0.0.1", 0))
    return bound


def wait_for(port: int, server: subprocess.Popen[bytes], address: str = "127.0.0.1") -> None:
    """Wait until the server listens on the port. Raises AssertionError if it ends instead."""

    def listens():
        assert server.poll() is None, f"{server.args!r} ended instead of listening"
        with socket.socket() as probe:
            return probe.connect_ex((address, port)) == 0

    eventually(f"a server on port {port}", listens, NEVER, pause=0.02)
