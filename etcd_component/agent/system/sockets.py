"""Established TCP connections, listed and reset through sock_diag(7), as `ss` does.

Running `ss` itself would be too slow to reset a connection during its TLS handshake.
"""

from __future__ import annotations

import contextlib
import errno
import os
import socket
import struct
from typing import NamedTuple

from etcd_component.agent.system import host

_NETLINK_SOCK_DIAG = 4
_ERROR, _DONE, _LIST, _DESTROY = 2, 3, 20, 21
_REQUEST, _ACK, _DUMP = 0x1, 0x4, 0x300
_ESTABLISHED = 1 << 1
_PIDFD_OPEN, _PIDFD_GETFD = 434, 438
"""The numbers of these system calls, which are the same on x86_64 and arm64."""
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


def descriptors_of(pid: int) -> dict[int, int]:
    """Return the descriptors of a process's sockets by inode. Raises OSError.

    A descriptor that is closed meanwhile is left out, and so are all if the process ends.
    """
    found, prefix = {}, "socket:["
    with contextlib.suppress(FileNotFoundError):
        for each in (host.PROC / f"{pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                if (target := str(each.readlink())).startswith(prefix):
                    found[int(target[len(prefix) : -1])] = int(each.name)
    return found


def shut_down(pid: int, descriptor: int, end: Socket) -> None:
    """End another process's connection through a copy of its descriptor, where `reset` fails.

    Raises OSError, as before Linux 5.6, or if root may not trace processes.
    """
    with contextlib.ExitStack() as opened:
        try:
            process = _open_by_system_call(opened, _PIDFD_OPEN, pid, 0)
            copy = _open_by_system_call(opened, _PIDFD_GETFD, process, descriptor, 0)
            # The connection may have ended, and its descriptor may be another one's by now.
            if os.fstat(copy).st_ino == end.inode:
                with socket.socket(fileno=os.dup(copy)) as connection:
                    connection.shutdown(socket.SHUT_RDWR)
        except OSError as error:
            if error.errno not in {errno.ESRCH, errno.EBADF, errno.ENOTCONN}:
                raise


def _open_by_system_call(opened: contextlib.ExitStack, *arguments: int) -> int:
    try:
        import ctypes
    except ImportError:
        raise OSError(errno.ENOSYS, "Python lacks the module ctypes") from None
    descriptor = int(ctypes.CDLL(None, use_errno=True).syscall(*map(ctypes.c_long, arguments)))
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    opened.callback(os.close, descriptor)
    return descriptor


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
