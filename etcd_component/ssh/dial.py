"""The probes that connect to an SSH port without a login. No other module dials that port.

A probe returns a false or empty value if it has found out nothing, and callers then continue
without the answer. For a stack that connects with OpenSSH, the probes never connect and always
return such a value: only `ssh` knows the route, and `ssh` has its own timeouts.
"""

import socket
import struct
import time
from collections.abc import Iterable
from dataclasses import dataclass
from threading import Thread
from typing import BinaryIO

from etcd_component.debug_log.errors import ignoring, log_ignored
from etcd_component.model.login import Login
from etcd_component.ssh.errors import LoginError
from etcd_component.ssh.workstation import local_failures, tools

_GREETING = b"SSH-2.0-etcd_component\r\n"
"""The SSH banner that the probes send. Some proxies forward a connection only after a banner."""

_OFFER_SECONDS = 2.0
_SCAN_SECONDS = 2
_CONNECT_SECONDS = 1.0
_MAX_BYTES = 8192
_LONGEST_PACKET = 35000
_KEXINIT = 20
_COOKIE = 16


def is_unreachable(login: Login, seconds: float) -> bool:
    """Return whether the first hop of a login refuses a connection, or accepts none in time."""
    if login.uses_openssh:
        return False
    try:
        socket.create_connection(login.first_hop, seconds).close()
    except OSError as error:
        local_failures.raise_if_local(error)
        log_ignored(login.first_hop[0])
        return True
    return False


def lacks_server(login: Login) -> bool:
    """Return whether no SSH server answers at the first hop of a login."""
    return not login.uses_openssh and not host_key_types(login.bastion or login)


def silent_hops(logins: Iterable[Login], seconds: float) -> list[tuple[str, int]]:
    """Return the first hops that accept a connection but send no banner. All are tried at once."""
    deadline = time.monotonic() + seconds
    hops = dict.fromkeys(login.first_hop for login in logins if not login.uses_openssh)
    ports = [_Port(hop) for hop in hops]
    # Use daemon threads, because resolving a name has no time limit and must not delay the exit.
    checks = [Thread(target=port.check, args=[deadline], daemon=True) for port in ports]
    for check in checks:
        check.start()
    for check in checks:
        check.join(max(0.0, deadline - time.monotonic()))
    return [port.hop for port in ports if port.silent]


def host_key_types(login: Login) -> frozenset[str]:
    """Return the host key algorithms that a machine offers; none behind a bastion.

    For Ed25519 and ECDSA, the algorithm has the name of the key type. See RFC 4253, section 7.1.
    """
    if login.bastion or login.uses_openssh:
        return frozenset()
    try:
        with (
            local_failures.translate_errors(),
            socket.create_connection((login.host, login.port), _OFFER_SECONDS) as connected,
        ):
            connected.sendall(_GREETING)
            with connected.makefile("rb") as stream:
                return _read_host_key_algorithms(stream)
    except (OSError, struct.error):
        log_ignored(login.host)
        return frozenset()


def host_keys(login: Login, key_type: str) -> set[str]:
    """Return a machine's current host keys of a type; none behind a bastion."""
    if login.bastion or login.uses_openssh:
        return set()
    name = key_type.removeprefix("ssh-").partition("-")[0]
    options = ["-T", str(_SCAN_SECONDS), "-t", name, "-p", str(login.port)]
    purpose = f"host keys of {login.host}"
    try:
        result = tools.run(
            "ssh-keyscan", *options, login.host, purpose=purpose, seconds=2 * _SCAN_SECONDS
        )
    except LoginError:
        log_ignored(login.host)
        return set()
    lines = (line.split() for line in result.stdout.splitlines() if not line.startswith("#"))
    return {f"{fields[1]} {fields[2]}" for fields in lines if len(fields) >= 3}  # noqa: PLR2004


@dataclass
class _Port:
    """An SSH port, and what its check has found so far."""

    hop: tuple[str, int]
    silent: bool = False

    def check(self, deadline: float) -> None:
        """Set `silent` if the port accepts a connection but sends no banner in time."""
        with (
            ignoring(OSError, host=self.hop[0]),
            socket.create_connection(self.hop, _CONNECT_SECONDS) as connected,
        ):
            self.silent = True
            self.silent = not _sends_banner(connected, deadline)


def _sends_banner(connected: socket.socket, deadline: float) -> bool:
    """Return whether the banner arrives in time. A closed connection also counts."""
    # Send a client banner, so that sshd logs only a closed connection, and no error.
    with ignoring(OSError):
        connected.sendall(_GREETING)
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


def _read_host_key_algorithms(stream: BinaryIO) -> frozenset[str]:
    while not (line := stream.readline(_MAX_BYTES)).startswith(b"SSH-"):
        if not line:
            return frozenset()
    (length,) = struct.unpack(">I", stream.read(4))
    packet = stream.read(min(length, _LONGEST_PACKET))
    _, kind = struct.unpack_from(">BB", packet)
    if kind != _KEXINIT:
        return frozenset()
    (exchanges,) = struct.unpack_from(">I", packet, 2 + _COOKIE)
    start = 2 + _COOKIE + 4 + exchanges
    (length,) = struct.unpack_from(">I", packet, start)
    names = packet[start + 4 : start + 4 + length]
    return frozenset(names.decode(errors="replace").split(","))
