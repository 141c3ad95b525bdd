"""A relay on loopback that delays a server's traffic, and counts what its clients send."""

import contextlib
import queue
import socket
import socketserver
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

_LOOPBACK = "127.0.0.1"


@dataclass
class Link:
    """The relay's port, and what clients have sent through it so far."""

    port: int = 0
    sent_bytes: int = 0
    requests: int = 0
    """Those of plain HTTP/1.1."""


@contextlib.contextmanager
def distant(port: int, round_trip_ms: float) -> Iterator[Link]:
    """Relay to a port on loopback. Neither TCP's handshake nor its bandwidth is slowed."""
    link, lock, delay = Link(), threading.Lock(), round_trip_ms / 2000

    def count(data: bytes) -> None:
        with lock:
            link.sent_bytes += len(data)
            link.requests += data.count(b" HTTP/1.1\r\n")

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with socket.create_connection((_LOOPBACK, port)) as server:
                answers = _started(lambda: _forward(server, self.request, delay, lambda _: None))
                _forward(self.request, server, delay, count)
                answers.join()

    with socketserver.ThreadingTCPServer((_LOOPBACK, 0), Relay) as relay:
        relay.daemon_threads = True
        link.port = relay.server_address[1]
        _started(relay.serve_forever)
        try:
            yield link
        finally:
            relay.shutdown()


def _forward(
    source: socket.socket, target: socket.socket, delay: float, count: Callable[[bytes], None]
) -> None:
    """Reading continues during the delay, so that the delays of a long upload do not add up."""
    in_flight: queue.SimpleQueue[tuple[float, bytes] | None] = queue.SimpleQueue()

    def read() -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(2**20):
                count(data)
                in_flight.put((time.monotonic() + delay, data))
        in_flight.put(None)

    _started(read)
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for due, data in iter(in_flight.get, None):
            time.sleep(max(0, due - time.monotonic()))
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


def _started(work: Callable[[], None]) -> threading.Thread:
    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    return thread
