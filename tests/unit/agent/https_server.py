"""A local HTTPS server that sends the answers of a test and counts its connections."""

from __future__ import annotations

import socket
import ssl
import threading
from dataclasses import dataclass, field
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509

from dev.authority import Authority
from etcd_component.etcd_api.connection import client_context
from tests.support.servers.listeners import stop_listening

OK = b"200 OK"
ERROR = b"400 Bad Request"
HANG_UP = b""


@dataclass
class Server:
    """Sends one answer for each request, and records the requests."""

    folder: Path
    authority: Authority = field(default_factory=Authority)
    answers: list[tuple[bytes, bytes]] = field(default_factory=list)
    """Status and body of the next answers; HANG_UP closes the connection. After the last: `{}`."""
    requests: list[bytes] = field(default_factory=list)
    connections: int = 0
    hang_up_after: int = 0
    """Close each connection after this number of answers; 0 means never."""
    announces_close: bool = False
    """Send `Connection: close` with the last of them, as a server does while it shuts down."""
    missing_bytes: int = 0
    """Omit this number of bytes at the end of each body, then close the connection."""
    silent: bool = False
    """Read requests without answering them."""
    requires_client_certificate: bool = True
    days: float = 30
    """Validity of the server certificate."""

    def __post_init__(self) -> None:
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(*self._files("server", self.days))
        if self.requires_client_certificate:
            self._context.verify_mode = ssl.CERT_REQUIRED
            self._context.load_verify_locations(cadata=self.authority.pem)
        self._socket = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._socket.getsockname()[1]
        self._open: list[socket.socket] = []
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def url(self) -> str:
        return f"https://127.0.0.1:{self.port}"

    def client(self, authority: Authority | None = None) -> ssl.SSLContext:
        """A client's TLS context, with a certificate that `authority` signed."""
        certificate, key = self._files("client", 30, authority)
        bundle = self.folder / "ca.pem"
        bundle.write_text(self.authority.bundle)
        return client_context(bundle, certificate, key)

    def stop(self) -> None:
        stop_listening(self._socket)
        self.drop_connections()

    def drop_connections(self) -> None:
        """Close all connections, as a member does when it restarts."""
        for connection in self._open:
            try:
                connection.shutdown(socket.SHUT_RDWR)
            except OSError:
                continue
        self._open.clear()

    def _files(
        self, name: str, days: float, authority: Authority | None = None
    ) -> tuple[Path, Path]:
        names = [x509.IPAddress(ip_address("127.0.0.1"))]
        pem, key = (authority or self.authority)._issue(name, names, days)
        paths = (self.folder / f"{name}.crt", self.folder / f"{name}.key")
        paths[0].write_text(pem)
        paths[1].write_text(key)
        return paths

    def _accept(self) -> None:
        while True:
            try:
                plain = self._socket.accept()[0]
            except OSError:
                return
            self.connections += 1
            threading.Thread(target=self._serve, args=(plain,), daemon=True).start()

    def _serve(self, plain: socket.socket) -> None:
        try:
            with self._context.wrap_socket(plain, server_side=True) as line:
                self._open.append(line)
                self._answer(line)
        except OSError:
            plain.close()

    def _answer(self, line: ssl.SSLSocket) -> None:
        answered = 0
        while request := _read(line):
            self.requests.append(request)
            if self.silent:
                continue
            status, body = self.answers.pop(0) if self.answers else (OK, b"{}")
            if status == HANG_UP:
                return
            answered += 1
            is_last = answered == self.hang_up_after
            close = b"Connection: close\r\n" if is_last and self.announces_close else b""
            head = b"HTTP/1.1 %s\r\n%sContent-Length: %d\r\n\r\n" % (status, close, len(body))
            line.sendall(head + body[: len(body) - self.missing_bytes])
            if is_last or self.missing_bytes:
                return


def _read(line: ssl.SSLSocket) -> bytes:
    """Read one request with its body."""
    text = b""
    while b"\r\n\r\n" not in text:
        piece = line.recv(65536)
        if not piece:
            return b""
        text += piece
    head, _, body = text.partition(b"\r\n\r\n")
    length = next(
        (
            int(header.split(b":")[1])
            for header in head.split(b"\r\n")
            if header.lower().startswith(b"content-length:")
        ),
        0,
    )
    whole = bytearray(body)
    while len(whole) < length and (piece := line.recv(65536)):
        whole += piece
    return head + b"\r\n\r\n" + whole
