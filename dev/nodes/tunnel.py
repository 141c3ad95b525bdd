"""A `ProxyCommand` that is not `ssh`: `python tunnel.py HOST PORT` relays its standard streams."""

import os
import socket
import sys
import threading

_CHUNK = 64 * 1024


def _send(connection: socket.socket) -> None:
    while data := os.read(0, _CHUNK):
        connection.sendall(data)
    connection.shutdown(socket.SHUT_WR)


def _relay(host: str, port: str) -> None:
    with socket.create_connection((host, int(port))) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=_send, args=(connection,), daemon=True).start()
        while data := connection.recv(_CHUNK):
            sys.stdout.buffer.write(data)
            sys.stdout.buffer.flush()


if __name__ == "__main__":
    try:
        _relay(*sys.argv[1:])
    except OSError as error:
        sys.exit(f"tunnel: {error}")
