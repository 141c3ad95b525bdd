"""Keeps tests without nodes from connecting to other machines."""

import socket
from collections.abc import Iterator
from typing import Any

import pytest


@pytest.fixture(autouse=True, scope="module")
def only_loopback() -> Iterator[None]:
    """Refuse other connections at once: nodes of a lab may use the addresses of the models."""
    connect, connect_one = socket.create_connection, socket.socket.connect

    def connect_to_loopback(address: tuple[str, int], *more: Any, **named: Any) -> socket.socket:
        if address[0] in {"localhost", "127.0.0.1", "::1"}:
            return connect(address, *more, **named)
        raise TimeoutError

    def connect_socket(self: socket.socket, address: Any) -> None:
        # To connect a datagram socket sends nothing.
        is_tcp = self.family != socket.AF_UNIX and self.type == socket.SOCK_STREAM
        if is_tcp and not address[0].startswith(("localhost", "127.", "::1")):
            raise TimeoutError
        connect_one(self, address)

    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr(socket, "create_connection", connect_to_loopback)
        monkeypatch.setattr(socket.socket, "connect", connect_socket)
        yield
