"""Established TCP connections, listed and reset through sock_diag(7), as `ss` does.

Running `ss` itself would be too slow to reset a connection during its TLS handshake.
"""

from __future__ import annotations

import errno
import os
import socket
import struct
from typing import NamedTuple

_NETLINK_SOCK_DIAG = 4
_ERROR, _DONE, _LIST, _DESTROY = 2, 3, 20, 21
_REQUEST, _ACK, _DUMP = 0x1, 0x4, 0x300
_ESTABLISHED = 1 << 1
_HEADER = struct.Struct("=IHH8x")


class Socket(NamedTuple):
    """The local end of a connection."""

    local: tuple[str, int]
    remote: tuple[str, int]
    uid: int
    inode: int
    """The socket's inode; 0 until the server has accepted the connection."""
    family: int
    identity: bytes
    """The kernel's ID of the socket, which it never reuses for a later connection."""


def list_established(*, local_port: int = 0, remote_port: int = 0) -> list[Socket]:
    """Return the established sockets with these ports; 0 matches any port. Raises OSError."""
    ports = struct.pack(">HH44x", local_port, remote_port)
    families = (socket.AF_INET, socket.AF_INET6)
    return [_decode(each) for family in families for each in _ask(_LIST, _DUMP, family, ports)]


def reset(end: Socket) -> bool:
    """Reset a connection, and return whether it still existed.

    Raises OSError, as with a kernel that lacks CONFIG_INET_DIAG_DESTROY.
    """
    try:
        _ask(_DESTROY, _ACK, end.family, end.identity)
    except OSError as error:
        if error.errno in {errno.ENOENT, errno.ESTALE}:
            return False
        raise
    return True


def _decode(record: bytes) -> Socket:
    family, identity, uid, inode = struct.unpack_from("=B3x48s12xII", record)
    local_port, remote_port, *packed = struct.unpack_from(">HH16s16s", identity)
    size = 4 if family == socket.AF_INET else 16
    local, remote = (
        socket.inet_ntop(family, each[:size]).removeprefix("::ffff:") for each in packed
    )
    return Socket((local, local_port), (remote, remote_port), uid, inode, family, identity)


def _ask(request: int, flags: int, family: int, identity: bytes) -> list[bytes]:
    body = struct.pack("=BBxxI", family, socket.IPPROTO_TCP, _ESTABLISHED) + identity
    records: list[bytes] = []
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG) as kernel:
        kernel.settimeout(5)
        kernel.send(_HEADER.pack(_HEADER.size + len(body), request, _REQUEST | flags) + body)
        rest = b""
        while True:
            rest = rest or kernel.recv(65536)
            length, kind, _ = _HEADER.unpack_from(rest)
            record, rest = rest[_HEADER.size : length], rest[(length + 3) & ~3 :]
            if kind not in {_ERROR, _DONE}:
                records.append(record)
            elif number := -struct.unpack_from("=i", record)[0]:
                raise OSError(number, os.strerror(number))
            else:
                return records
