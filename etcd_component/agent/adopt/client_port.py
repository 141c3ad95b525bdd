"""A connection to the client port of any local etcd, even without TLS or in a container."""

from __future__ import annotations

import base64
import ctypes
import http.client
import json
import os
import ssl
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from etcd_component.agent.system import host
from etcd_component.etcd_api import connection
from etcd_component.etcd_api.errors import (
    ApiError,
    HandshakeFailed,
    NoLogin,
    UnexpectedAnswer,
    Unreachable,
    etcd_error,
)
from etcd_component.shared.adoption.adoption import EVERYWHERE, bind_address

if TYPE_CHECKING:
    import socket
    from collections.abc import Mapping

    from etcd_component.shared.adoption.found import Found

_SECONDS = 9.0
"""A timeout longer than etcd's own wait for a quorum, so that etcd's error message arrives."""


class NotServed(ApiError):
    """The member does not serve this API."""


class ClientPort(connection.Connection):
    """A connection that also speaks plain HTTP, the API v2, and the gateways of old releases."""

    def request_json(
        self, path: str, body: Mapping[str, Any] | None = None, login: str = ""
    ) -> dict[str, Any]:
        """POST a body, or GET without one, and return the JSON answer. Raises ApiError.

        `login` is a token or the result of `basic_auth`.
        """
        verb, content = ("GET", None) if body is None else ("POST", json.dumps(body).encode())
        response, text = self._request(verb, path, content, connection.headers(login), _SECONDS)
        if response.status == http.client.NOT_FOUND:
            raise NotServed(f"it does not serve {path}")
        if response.status == http.client.UNAUTHORIZED:
            raise NoLogin("it asks for a login")
        try:
            answer = connection.decode_json(text)
        except UnexpectedAnswer:
            if response.status != http.client.OK:
                raise
            answer = None  # Do not quote the answer: it may hold the values of keys.
        if not isinstance(answer, dict):
            raise UnexpectedAnswer("its answer is not one of etcd's")
        if response.status != http.client.OK:
            reason = answer.get("message") or answer.get("error")
            raise etcd_error(str(reason or f"HTTP status {response.status}"))
        return answer

    def _connect(self, seconds: float) -> http.client.HTTPConnection:
        if self.url.startswith("https://"):
            return super()._connect(seconds)
        address, port = bind_address(self.url)
        self._http = http.client.HTTPConnection(address, port)
        self._http.sock = self.dial(address, port, connection.CONNECT_SECONDS)
        return self._http


def basic_auth(user: str, password: str) -> str:
    """Return the Authorization header for a login to the API v2."""
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def connect(found: Found) -> ClientPort:
    """Return a connection to a member, with its own certificate if needed. Raises Unreachable."""
    apart = found.settings.get("listen-client-http-urls")
    listens = apart.split(",") if apart else found.client.listens
    urls = sorted(url for url in listens if url.startswith(("http://", "https://")))
    if not urls:
        raise Unreachable("it serves clients on no TCP port")
    url, (address, port) = urls[0], bind_address(urls[0])
    if address in EVERYWHERE:
        url = f"{urlsplit(url).scheme}://127.0.0.1:{port}"
    # Do not verify the server's certificate: the server is a process of this machine, and its
    # certificate may be self-signed.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if url.startswith("https://") and found.client.ca:
        pair = found.client if found.client.is_for_clients or not found.peer.cert else found.peer
        try:
            context.load_cert_chain(pair.cert, pair.key)
        except OSError as error:
            raise HandshakeFailed(f"{pair.cert} cannot be used: {error}") from None
    return ClientPort(url, context, partial(_dial_in_namespace, found.pid))


def _dial_in_namespace(pid: int, address: str, port: int, seconds: float) -> socket.socket:
    """Connect in the network namespace of a process, where its listen URLs are valid."""
    namespace = Path(host.PROC, str(pid), "ns/net")

    def inside() -> socket.socket:
        with namespace.open("rb") as file:
            if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), 0):
                raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
        return connection.dial(address, port, seconds)

    try:
        if namespace.samefile(host.PROC / "self/ns/net"):
            return connection.dial(address, port, seconds)
        # `setns` affects only the calling thread, so connect in a temporary thread. The socket
        # stays in the namespace in which it was created.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(inside).result()
    except OSError as error:
        raise Unreachable(f"its network cannot be entered: {error.strerror}") from None
