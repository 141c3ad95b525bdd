"""Measuring which packet sizes reach a port of another node, without a listener or ICMP.

Each packet is a TCP SYN with padding, so firewalls treat it as etcd's own. The other kernel replies
both for an open and for a closed port, and no program there sees a connection.
"""

from __future__ import annotations

import contextlib
import os
import select
import socket
import struct
import time
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.agent.system import tcp

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

SMALL = 576
"""The packet size, in bytes, that every network path carries."""
_JUMBO = 9216
_ROUNDS = 3
"""How often a large packet must be lost, while a small one arrives, to prove a size limit."""
_STEPS = 12
_LEAST_WAIT = 0.08
_TCP_HEADER, _SYN = 20, 2
_NEVER_FRAGMENT = 2


class _Family(NamedTuple):
    """An address family's IP header size, and socket options that Python 3.9 does not name."""

    header: int
    level: int
    mtu_discover: int
    mtu: int


_FAMILIES = {
    socket.AF_INET: _Family(20, socket.IPPROTO_IP, 10, 14),
    socket.AF_INET6: _Family(40, socket.IPPROTO_IPV6, 23, 24),
}


def hidden_mtu(address: str, port: int, handshake: tcp.Handshake) -> int:
    """Return the largest packet size that arrives, if TCP would send larger ones; else 0.

    The result is also 0 if the size is unknown. A router that reports its limit causes an OSError
    here, which is not a fault, because TCP adapts to it.
    """
    family = _FAMILIES[tcp.family_of(address)]
    with contextlib.suppress(OSError), _raw_socket(address) as raw:
        raw.setsockopt(family.level, family.mtu_discover, _NEVER_FRAGMENT)
        raw.connect((address, 0))
        agreed = (handshake.segment or _JUMBO) + _TCP_HEADER + family.header
        full = min(raw.getsockopt(family.level, family.mtu), agreed)
        wait = min(_LEAST_WAIT + 1.5 * handshake.milliseconds / 1000, 0.6)
        return search(partial(_largest_answered, raw, address, port, wait), full)
    return 0


def search(send: Callable[[Sequence[int]], int], full: int) -> int:
    """Return the size limit of a path if it is below `full`, or else 0.

    `send` sends packets of the given sizes, and returns the largest size that arrived.
    """
    if full <= SMALL or any(send([full, SMALL]) != SMALL for _ in range(_ROUNDS)):
        return 0
    arrives, step = SMALL, full - SMALL
    while step > 1:
        lost, step = min(arrives + step, full), -(-step // _STEPS)
        arrives = max(arrives, send(range(lost, arrives, -step)))
        if arrives == full:
            return 0
    return arrives


def is_forbidden(address: str, port: int) -> bool:
    """Return whether this machine's firewall drops the packet. Only a raw socket reports that."""
    with contextlib.suppress(OSError), _raw_socket(address) as raw:
        raw.connect((address, 0))
        with socket.socket(raw.family) as reserved:
            return not _send(raw, reserved, address, port, 0)
    return False


def _raw_socket(address: str) -> socket.socket:
    return socket.socket(tcp.family_of(address), socket.SOCK_RAW, socket.IPPROTO_TCP)


def _largest_answered(
    raw: socket.socket, address: str, port: int, wait: float, sizes: Sequence[int]
) -> int:
    """Send a packet of each size, and return the largest size that gets a reply.

    Each packet has its own source port, by which its reply is recognised.
    """
    with contextlib.ExitStack() as ports:
        sent, largest = {}, 0
        for size in sizes:
            reserved = ports.enter_context(socket.socket(raw.family))
            _send(raw, reserved, address, port, size - _FAMILIES[raw.family].header - _TCP_HEADER)
            sent[struct.pack("!HH", port, reserved.getsockname()[1])] = size
        end = time.monotonic() + wait
        while largest < max(sizes) and (left := end - time.monotonic()) > 0:
            if select.select([raw], [], [], left)[0]:
                # The raw socket receives every TCP packet from that address, so recognise the
                # replies by their ports. An IPv4 packet begins with its IP header, which is
                # skipped.
                packet = raw.recv(64)
                start = 4 * (packet[0] & 15) if raw.family == socket.AF_INET else 0
                largest = max(largest, sent.get(packet[start : start + 4], 0))
        return largest


def _send(
    raw: socket.socket, reserved: socket.socket, address: str, port: int, padding: int
) -> bool:
    """Bind `reserved` and send a SYN from its port. Return whether the firewall let it out."""
    source = raw.getsockname()[0]
    reserved.bind((source, 0))
    ports = struct.pack("!HH", reserved.getsockname()[1], port)
    header = ports + os.urandom(4) + struct.pack("!IBBH", 0, _TCP_HEADER << 2, _SYN, 65535)
    # The TCP checksum also covers the addresses, the protocol and the length. The padding is left
    # out, because zeros add nothing to the sum.
    covered = b"".join(socket.inet_pton(raw.family, each) for each in (source, address))
    covered += struct.pack("!HH", socket.IPPROTO_TCP, _TCP_HEADER + padding) + header
    checksum = -int.from_bytes(covered, "big") % 0xFFFF
    try:
        raw.send(header + struct.pack("!HH", checksum, 0) + bytes(padding))
    except PermissionError:
        return False
    return True
