"""Connect standard input and output to a TCP port, which needs no port forwarding of sshd."""

from __future__ import annotations

import contextlib
import os
import socket
import sys
import threading

_PIECE = 64 * 1024


def main(mark: str, host: str, port: str, seconds: str) -> None:
    """Print a line with `mark` and why connecting failed, or `mark` alone and then relay."""
    try:
        far = socket.create_connection((host, int(port)), float(seconds))
    except OSError as error:
        print(mark, (error.strerror or "no answer").lower())
        return
    far.settimeout(None)
    far.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    print(mark, flush=True)
    threading.Thread(target=_send, args=(far,), daemon=True).start()
    with contextlib.suppress(OSError):
        while piece := far.recv(_PIECE):
            sys.stdout.buffer.write(piece)
            sys.stdout.buffer.flush()


def _send(far: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while piece := os.read(0, _PIECE):
            far.sendall(piece)
    # This also ends the other direction.
    with contextlib.suppress(OSError):
        far.shutdown(socket.SHUT_RDWR)


if __name__ == "__main__":
    main(*sys.argv[1:])
