"""Detects SSH ports that accept a connection but never send a banner.

This is how a machine hangs (out of memory, disk gone): the kernel accepts, and sshd never answers.
The limits of the official provider cover connecting only, so it would wait for as long as the port
is open. Ports that refuse or drop connections are left to the provider.
"""

import contextlib
import socket
import time
from dataclasses import dataclass
from threading import Thread

from etcd_component.inventory import Configuration
from etcd_component.plan.observations import SilentPort
from etcd_component.ssh.offer import GREETING

SECONDS = 8.0
"""Limit for connecting and the banner, for which a busy SSH server needs seconds."""

_CONNECT_SECONDS = 1.0
_MAX_BYTES = 8192


@dataclass
class _Port:
    """An SSH port, and the machines that are reached through it."""

    host: str
    port: int
    users: list[str]
    is_bastion: bool
    silent: bool = False

    def check(self, deadline: float) -> None:
        """Set `silent`; other problems are not detected here."""
        with (
            contextlib.suppress(OSError),
            socket.create_connection((self.host, self.port), _CONNECT_SECONDS) as connected,
        ):
            self.silent = True
            self.silent = not _sends_banner(connected, deadline)


def silent_ports(configuration: Configuration) -> list[SilentPort]:
    """Try all SSH ports in parallel, and return the silent ones. Lost machines are left out."""
    deadline, ports = time.monotonic() + SECONDS, dict[tuple[str, int], _Port]()
    for name, node in configuration.nodes.items():
        hop, is_bastion = node.login.first_hop, node.login.bastion is not None
        port = ports.setdefault(hop, _Port(*hop, [], is_bastion))
        port.users.append(name)
    # Daemon threads: resolving a name has no time limit.
    checks = [Thread(target=port.check, args=[deadline], daemon=True) for port in ports.values()]
    for check in checks:
        check.start()
    for check in checks:
        check.join(max(0.0, deadline - time.monotonic()))
    return [
        SilentPort(port.host, port.port, tuple(port.users), port.is_bastion, SECONDS)
        for port in ports.values()
        if port.silent
    ]


def _sends_banner(connected: socket.socket, deadline: float) -> bool:
    """Whether the banner arrives in time; a closed connection counts as an answer, too."""
    # With a client banner, sshd logs a closed connection and no error.
    with contextlib.suppress(OSError):
        connected.sendall(GREETING)
    received = b""
    while b"\nSSH-" not in b"\n" + received and len(received) < _MAX_BYTES:
        remaining = deadline - time.monotonic()
        if remaining <= 0:
            return False
        connected.settimeout(remaining)
        try:
            data = connected.recv(_MAX_BYTES)
        except OSError as error:
            return not isinstance(error, TimeoutError)
        if not data:
            break
        received += data
    return True
