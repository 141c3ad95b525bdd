"""Resolving another node's name, and trying its port, whether or not etcd listens there."""

from __future__ import annotations

import contextlib
import errno
import ipaddress
import select
import socket
import struct
import time
from pathlib import Path
from typing import NamedTuple

from etcd_component.shared.diagnosis import links
from etcd_component.shared.io import files

HOSTS = Path("/etc/hosts")
_DIAL_SECONDS = 1.5
"""The timeout of a connection attempt, which allows for one retransmission."""
_LEAST_SAMPLES = 3
_PATIENCE_SECONDS = 2.0
"""How long a link is sampled before it counts as slow."""
_LEAST_PAUSE_SECONDS = 0.1
_RECEIVE_ERRORS = {
    socket.AF_INET: (socket.IPPROTO_IP, 11),
    socket.AF_INET6: (socket.IPPROTO_IPV6, 25),
}
"""IP_RECVERR and IPV6_RECVERR, which Python 3.9 does not name."""
_REJECTIONS = {
    *((2, 3, code) for code in (2, 3, 9, 10, 13)),
    *((3, 1, code) for code in (1, 4, 5, 6)),
}
"""The origin (ICMP, ICMPv6), type and code of "prohibited" and "port unreachable".

Only a firewall sends these for TCP, where a closed port answers with a reset.
"""
_OUTCOMES = {
    errno.ECONNREFUSED: links.REFUSED,
    errno.ECONNRESET: links.REFUSED,
    errno.EPERM: links.FORBIDDEN,
    errno.ETIMEDOUT: links.DROPPED,
}
_TIMESTAMP_BYTES = 12


class Handshake(NamedTuple):
    """The result of a TCP handshake."""

    outcome: str
    """An outcome from `shared.diagnosis.links`. OPEN is the best that a handshake can show."""
    milliseconds: float = 0
    segment: int = 0
    """The maximum segment size that both ends and the routers agreed on; 0 unless OPEN."""


def handshake(address: str, port: int) -> Handshake:
    """Try a TCP handshake with a port of an IP address, and return the outcome.

    The handshake's last packet is held back and a reset sent instead, so etcd never sees the
    connection. Otherwise etcd would log it as rejected, and the fence service, which watches who
    connects to the member, could take this machine for a peer.
    """
    begun, segment = time.monotonic(), 0
    try:
        with socket.socket(family_of(address)) as line:
            line.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            line.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            outcome = _connect(line, address, port)
            if outcome == links.OPEN:
                segment = _segment_size(line)
    except OSError as error:
        outcome = _OUTCOMES.get(error.errno or 0, links.NO_ROUTE)
    return Handshake(outcome, 1000 * (time.monotonic() - begun), segment)


def _connect(line: socket.socket, address: str, port: int) -> str:
    line.setsockopt(*_RECEIVE_ERRORS[line.family], 1)
    line.settimeout(0)
    with contextlib.suppress(BlockingIOError):
        line.connect((address, port))
    if not select.select([], [line], [], _DIAL_SECONDS)[1]:
        return links.DROPPED
    # Old kernels do not keep the ICMP message, so there the outcome follows from the error number
    # alone.
    with contextlib.suppress(BlockingIOError):
        for _, _, extended in line.recvmsg(1, 512, socket.MSG_ERRQUEUE)[1]:
            return links.REJECTED if tuple(extended[4:7]) in _REJECTIONS else links.NO_ROUTE
    error = line.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
    return _OUTCOMES.get(error, links.NO_ROUTE) if error else links.OPEN


def _segment_size(line: socket.socket) -> int:
    """Return the maximum segment size, including the bytes of the timestamp option.

    The kernel reports the size without them. The first bit of `tcpi_options` shows whether
    timestamps are in use.
    """
    has_timestamps = line.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 8)[5] & 1
    payload = line.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG)
    return payload + _TIMESTAMP_BYTES * has_timestamps


def round_trip(address: str, port: int, limit: float) -> float | None:
    """Return the shortest of several handshakes with an address, in ms; None if too few succeed.

    A busy processor or a lost packet can only lengthen a sample. So while all samples are above
    `limit`, more are taken.
    """
    samples: list[float] = []
    end = time.monotonic() + _PATIENCE_SECONDS
    while len(samples) < _LEAST_SAMPLES or (min(samples) > limit and time.monotonic() < end):
        if samples and min(samples) > limit:
            # A firewall may send only one rejection a second. Without a pause as long as the last
            # sample, every sample would include a retransmission.
            time.sleep(max(samples[-1] / 1000, _LEAST_PAUSE_SECONDS))
        sample = handshake(address, port)
        if sample.outcome in links.BLOCKED:
            break
        samples.append(sample.milliseconds)
    return min(samples) if len(samples) >= _LEAST_SAMPLES else None


def family_of(address: str) -> socket.AddressFamily:
    """Return the family of an IP address."""
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def source_for(address: str) -> str:
    """Return the source address that the kernel would use, or "" without a route. Sends nothing."""
    try:
        with socket.socket(family_of(address), socket.SOCK_DGRAM) as unused:
            unused.connect((address, 9))
            return normalize_address(unused.getsockname()[0])
    except OSError:
        return ""


def addresses_of(name: str) -> list[str]:
    """Resolve a name or an address as etcd does: /etc/hosts first, then DNS."""
    try:
        return addresses_without_dns(name) or addresses_in_dns(name)
    except (OSError, UnicodeError):
        return []


def addresses_without_dns(name: str) -> list[str]:
    """Return the address itself, or the addresses that /etc/hosts has for a name."""
    if normalize_address(name):
        return [normalize_address(name)]
    lines = [line.split("#")[0].split() for line in files.read_text(HOSTS).splitlines()]
    named = (fields[0] for fields in lines if name.lower() in map(str.lower, fields[1:]))
    # Drop addresses in unusual notations such as 010.0.0.1, as all resolvers do.
    return [address for address in map(normalize_address, named) if address]


def addresses_in_dns(name: str) -> list[str]:
    """Ask the system's resolver. Raises OSError, or UnicodeError for an empty or too long label."""
    infos = socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)
    return sorted({normalize_address(str(info[4][0])) for info in infos})


def normalize_address(text: str) -> str:
    """Return an IP address in its usual notation; empty for other text."""
    try:
        return str(ipaddress.ip_address(text.partition("%")[0]))
    except ValueError:
        return ""
