"""A persistent HTTPS connection to one member."""

from __future__ import annotations

import contextlib
import errno
import http.client
import json
import os
import selectors
import socket
import ssl
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from etcd_component.etcd_api.call_log import logged
from etcd_component.etcd_api.errors import (
    AnswerTimeout,
    ApiError,
    AuthNotEnabled,
    CertificateExpired,
    CertificateRefused,
    CertificateUntrusted,
    ConnectionLost,
    ConnectionRefused,
    ConnectTimeout,
    HandshakeFailed,
    NoLogin,
    PermissionDenied,
    UnexpectedAnswer,
    Unreachable,
    Unresolved,
    etcd_error,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from pathlib import Path

CONNECT_SECONDS = 2.0
"""Timeout in seconds for a connection to one address."""
_ATTEMPTS, _ATTEMPT_SECONDS = 5, 0.2
"""The most attempts to connect to one address, and the seconds of silence before the next one."""
ANSWER_SECONDS = 10.0
"""Default timeout in seconds for an answer."""
_LIMIT, _PIECE = 64 * 1024 * 1024, 64 * 1024
"""The maximum bytes of a response and of one read.

Reads are small, because Python 3.9 allocates the requested size in advance.
"""
_EXPIRED = 10  # X509_V_ERR_CERT_HAS_EXPIRED
_CLOSED = (ConnectionError, http.client.IncompleteRead, ssl.SSLEOFError, ssl.SSLZeroReturnError)


def client_context(ca: Path, certificate: Path, key: Path) -> ssl.SSLContext:
    """Return a TLS context for a member or a client. Raises OSError, ssl.SSLError.

    Like Go, and unlike Python's default, the context accepts any certificate in the bundle as a
    root, and does not reject CAs that violate RFC 5280.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.verify_flags |= getattr(ssl, "VERIFY_X509_PARTIAL_CHAIN", 0x80000)
    context.load_verify_locations(cafile=str(ca))
    context.load_cert_chain(str(certificate), str(key))
    return context


def dial(
    host: str,
    port: int,
    seconds: float = CONNECT_SECONDS,
    options: Sequence[tuple[int, int, bytes]] = (),
) -> socket.socket:
    """Open a TCP connection to the first address of a host that accepts one. Raises Unreachable.

    Raises ConnectionRefused only if every address refuses. Callers take that error to mean that
    etcd is not running, which is not known of a host that is down or behind a firewall. `options`
    are arguments for `setsockopt`.
    """
    try:
        addresses = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        reason = getattr(error, "strerror", None) or error
        raise Unresolved(f"{host} cannot be resolved: {reason}") from error
    errors: list[OSError] = []
    for family, _, _, _, address in addresses:
        try:
            plain = _connect_first(family, address, seconds, options)
        except OSError as error:  # noqa: PERF203
            errors.append(error)
        else:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return plain
    others = [error for error in errors if not isinstance(error, ConnectionRefusedError)]
    if not others:
        raise ConnectionRefused("connection refused")
    if isinstance(others[0], (TimeoutError, socket.timeout)):
        raise ConnectTimeout(f"no connection within {seconds:g} s")
    raise Unreachable((others[0].strerror or str(others[0])).lower()) from others[0]


def _connect_first(
    family: int, address: Any, seconds: float, options: Sequence[tuple[int, int, bytes]]
) -> socket.socket:
    """Start overlapping attempts until one is answered, and return its socket. Raises OSError.

    TCP repeats a lost packet only after a second. With a single attempt, a lossy link would often
    look like a machine that is off, or like a firewall.
    """
    end = time.monotonic() + seconds
    started: list[socket.socket] = []
    try:
        with selectors.DefaultSelector() as waiting:
            while not started or time.monotonic() < end:
                # Creating the socket fails if the machine lacks that address family.
                started.append(plain := socket.socket(family, socket.SOCK_STREAM))
                for option in options:
                    plain.setsockopt(*option)
                plain.settimeout(0)
                with contextlib.suppress(BlockingIOError):
                    plain.connect(address)
                waiting.register(plain, selectors.EVENT_WRITE, plain)
                left = end - time.monotonic()
                is_last = len(started) == _ATTEMPTS
                for key, _ in waiting.select(left if is_last else min(left, _ATTEMPT_SECONDS)):
                    answered: socket.socket = key.data
                    if error := answered.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                        raise OSError(error, os.strerror(error))
                    answered.settimeout(seconds)
                    started.remove(answered)
                    return answered
        raise TimeoutError
    finally:
        for each in started:
            each.close()


@dataclass
class Connection:
    """A reusable connection to one member; not thread-safe."""

    url: str
    tls: ssl.SSLContext
    dial: Callable[[str, int, float], socket.socket] = dial
    _http: http.client.HTTPConnection | None = field(default=None, init=False, repr=False)

    def get(self, path: str, seconds: float = ANSWER_SECONDS) -> bytes:
        """Return the body of a GET response, whatever its status. Raises Unreachable."""
        return self._request("GET", path, None, {}, seconds)[1]

    def get_json(
        self,
        path: str,
        seconds: float = ANSWER_SECONDS,
        body: Mapping[str, Any] | None = None,
    ) -> Any:
        """Return the JSON of a GET response. Raises Unreachable, UnexpectedAnswer.

        `body` is sent as JSON with the request.
        """
        content = None if body is None else json.dumps(body).encode()
        return decode_json(self._request("GET", path, content, {}, seconds)[1])

    def get_with_header(self, path: str, name: str, seconds: float) -> tuple[Any, str]:
        """Return the JSON of a GET response and its header `name`, or "". Raises ApiError."""
        response, content = self._request("GET", path, None, {}, seconds)
        return decode_json(content), response.getheader(name, "")

    def post(self, path: str, header: Mapping[str, str], seconds: float) -> None:
        """Send a POST without a body, and ignore the response. Raises Unreachable."""
        self._request("POST", path, b"", dict(header), seconds)

    def call(
        self,
        method: str,
        body: Mapping[str, Any],
        token: str = "",
        seconds: float = ANSWER_SECONDS,
    ) -> dict[str, Any]:
        """Call a method of the gRPC gateway, such as `cluster/member/list`. Raises ApiError."""
        content = json.dumps(body).encode()
        response, text = self._request("POST", f"/v3/{method}", content, headers(token), seconds)
        status, answer = response.status, decode_json(text)
        if not isinstance(answer, dict):
            raise UnexpectedAnswer(excerpt(text))
        if status != http.client.OK or "error" in answer:
            error = etcd_error(
                str(answer.get("message") or answer.get("error") or f"HTTP status {status}")
            )
            if isinstance(error, PermissionDenied) and not token:
                # If etcd accepts logins by certificate, it treats a certificate without a common
                # name as a user without permissions.
                raise NoLogin(str(error))
            raise error
        return answer

    def log_in(self, login: Mapping[str, str], seconds: float = ANSWER_SECONDS) -> str:
        """Return a token for `name` and `password`, or "" if authentication is off.

        Raises ApiError.
        """
        try:
            token = self.call("auth/authenticate", login, "", seconds).get("token")
        except AuthNotEnabled:
            return ""
        if not token:
            raise UnexpectedAnswer("a login without a token")
        return str(token)

    def stream(
        self, method: str, body: Mapping[str, Any], token: str, seconds: float
    ) -> Iterator[dict[str, Any]]:
        """Yield the records of a streaming call as they arrive. Raises ApiError.

        `seconds` is the timeout for each record. The connection is closed afterwards.
        """
        self.close()
        try:
            with logged(self.label("POST", f"/v3/{method}")):
                line = self._connect(seconds)
                line.request("POST", f"/v3/{method}", json.dumps(body).encode(), headers(token))
                for record in line.getresponse():
                    answer = decode_json(record)
                    if not isinstance(answer, dict) or not isinstance(answer.get("result"), dict):
                        raise _stream_error(answer, record)
                    yield answer["result"]
        except (OSError, http.client.HTTPException) as error:
            raise to_api_error(error, connected=True) from None
        finally:
            self.close()

    def served_certificate(self, seconds: float = ANSWER_SECONDS) -> tuple[bytes, float]:
        """Return the server's certificate as DER, and its expiry in seconds since 1970.

        Raises Unreachable.
        """
        with logged(self.label("certificate of")):
            served = self.open_socket(seconds)
        der = served.getpeercert(binary_form=True) or b""
        end = str((served.getpeercert() or {})["notAfter"])
        return der, float(ssl.cert_time_to_seconds(end))

    def open_socket(self, seconds: float) -> ssl.SSLSocket:
        """Return the socket, after connecting if necessary. Raises Unreachable."""
        served = (self._kept or self._connect(seconds)).sock
        assert isinstance(served, ssl.SSLSocket)
        return served

    def label(self, action: str, path: str = "") -> str:
        """Return the name of a request in the log."""
        return f"etcd {action} {self.url}{path}"

    def close(self) -> None:
        """Close the connection, if there is one."""
        if self._http is not None:
            self._http.close()
            self._http = None

    @property
    def _kept(self) -> http.client.HTTPConnection | None:
        """The connection, if it is open. The server may have closed it after the last response."""
        return self._http if self._http and self._http.sock else None

    def _request(
        self, verb: str, path: str, body: bytes | None, header: dict[str, str], seconds: float
    ) -> tuple[http.client.HTTPResponse, bytes]:
        with logged(self.label(verb, path)) as call:
            response, content = self._exchange(verb, path, body, header, seconds)
            call.outcome = f"HTTP {response.status}"
            return response, content

    def _exchange(
        self, verb: str, path: str, body: bytes | None, header: dict[str, str], seconds: float
    ) -> tuple[http.client.HTTPResponse, bytes]:
        end, kept = time.monotonic() + seconds, self._kept
        line = kept or self._connect(seconds)
        try:
            line.sock.settimeout(max(end - time.monotonic(), 0.1))
            line.request(verb, path, body, header)
            response = line.getresponse()
            return response, read_body(response)
        except (OSError, http.client.HTTPException) as error:
            self.close()
            failure = to_api_error(error, connected=True)
        if kept and isinstance(failure, ConnectionLost):
            # The server may have closed the kept connection while it was idle, so send the request
            # again. etcd may then get it twice: a caller that must avoid that closes the connection
            # first.
            return self._request(verb, path, body, header, seconds)
        raise failure

    def _connect(self, seconds: float) -> http.client.HTTPConnection:
        host, port = _host_and_port(self.url)
        try:
            plain = self.dial(host, port, min(seconds, CONNECT_SECONDS))
        except OSError as error:
            raise to_api_error(error, connected=False) from None
        plain.settimeout(seconds)
        try:
            served = self.tls.wrap_socket(plain, server_hostname=host)
        except OSError as error:
            plain.close()
            raise to_api_error(error, connected=True) from None
        line = http.client.HTTPConnection(host, port)
        line.sock = served
        self._http = line
        return line


def read_body(response: http.client.HTTPResponse) -> bytes:
    """Read a response's body. Raises HTTPException if incomplete, OSError if too long."""
    content = bytearray()
    while piece := response.read(_PIECE):
        content += piece
        if len(content) > _LIMIT:
            raise OSError(errno.EMSGSIZE, f"it answers more than {_LIMIT} bytes")
    if response.length:
        raise http.client.IncompleteRead(bytes(content), response.length)
    return bytes(content)


def _host_and_port(url: str) -> tuple[str, int]:
    """Return a URL's host and port. Raises Unreachable if it is invalid, as after a manual edit."""
    try:
        parts = urlsplit(url)
        host, port = parts.hostname or "", parts.port or http.client.HTTPS_PORT
        is_host = bool(host.encode("idna"))  # as the resolver and TLS read it
    except ValueError:
        is_host = False
    if not is_host:
        raise Unreachable(f"`{excerpt(url.encode())}` is not a valid URL")
    return host, port


def headers(token: str) -> dict[str, str]:
    """Return the headers for a call of the gRPC gateway."""
    login = {"Authorization": token} if token else {}
    return {"Content-Type": "application/json", **login}


def decode_json(text: bytes) -> Any:
    """Decode JSON. Raises UnexpectedAnswer if it is invalid."""
    try:
        return json.loads(text)
    except ValueError:
        raise UnexpectedAnswer(excerpt(text)) from None


def _stream_error(answer: Any, record: bytes) -> ApiError:
    """Return the exception for an error that a stream sent instead of a record."""
    detail = answer.get("error", answer) if isinstance(answer, dict) else None
    message = detail.get("message") if isinstance(detail, dict) else detail
    if not message:
        return UnexpectedAnswer(excerpt(record))
    return etcd_error(str(message))


def excerpt(text: bytes) -> str:
    """Return the beginning of a response on one line, for messages."""
    return " ".join(text[:600].decode(errors="replace").split())[:200] or "nothing"


def to_api_error(error: Exception, *, connected: bool) -> ApiError:
    """Convert an error of a socket, of TLS or of HTTP to an ApiError."""
    if isinstance(error, (TimeoutError, socket.timeout)):
        return AnswerTimeout("no answer in time") if connected else ConnectTimeout("no connection")
    if isinstance(error, ConnectionRefusedError):
        return ConnectionRefused("connection refused")
    if isinstance(error, _CLOSED):
        return ConnectionLost("the connection was closed before an answer came")
    if isinstance(error, ssl.SSLError):
        return _convert_tls_error(error)
    if isinstance(error, OSError):
        return Unreachable((error.strerror or str(error)).lower())
    return ConnectionLost(str(error) or type(error).__name__)


def _convert_tls_error(error: ssl.SSLError) -> ApiError:
    if isinstance(error, ssl.SSLCertVerificationError):
        if error.verify_code == _EXPIRED:
            return CertificateExpired("its certificate has expired")
        return CertificateUntrusted(f"its certificate is not trusted: {error.verify_message}")
    reason = error.reason or ""
    if "ALERT" in reason:
        return CertificateRefused(reason.rpartition("ALERT_")[2].replace("_", " ").lower())
    return HandshakeFailed(f"TLS failed: {reason.replace('_', ' ').lower() or error}")
