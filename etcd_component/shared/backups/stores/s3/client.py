"""Requests to one bucket: signed, with limited waits, and repeated when the server is busy."""

from __future__ import annotations

import base64
import functools
import hashlib
import http.client
import socket
import ssl
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from urllib.parse import quote, urlsplit

from etcd_component.etcd_api.connection import dial, read_body, to_api_error
from etcd_component.etcd_api.errors import ApiError, CertificateUntrusted, ConnectionLost
from etcd_component.shared.backups.stores import StoreError
from etcd_component.shared.backups.stores.s3.errors import Addressee, Rejected, S3Answer
from etcd_component.shared.backups.stores.s3.signature import (
    S3Credentials,
    encode_query,
    sign_headers,
)
from etcd_component.shared.backups.stores.s3.temporary import (
    NoRole,
    TemporaryCredentials,
    Unavailable,
)
from etcd_component.shared.io.https import tls_context
from etcd_component.shared.io.proxy import Proxy, ProxyError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from pathlib import Path

_PIECE = 256 * 1024
_SUCCESS = range(200, 300)
_LAST_LOOK = 1
"""Seconds to wait for an answer from a server that has stopped reading."""


@dataclass(frozen=True)
class Patience:
    """The timeouts and retries of requests. Times are in seconds, and every wait has a limit."""

    connect: float = 10
    """The wait for a connection."""
    answer: float = 60
    """The wait for the server to accept a chunk of a request, or to send one of an answer."""
    assembly: float = 900
    """The wait for the server to complete a multipart upload."""
    retries: int = 3
    """How often a request is repeated after a transient failure."""
    pause: float = 2
    """The pause before the first retry. It doubles with each further retry."""
    new_role: float = 60
    """The wait for a role that was just created or attached to become valid."""


@dataclass(frozen=True)
class Body:
    """The body of a request, with the two digests that the server checks."""

    length: int
    """The size of the content in bytes."""
    sha256: str
    """The content's SHA-256, in hexadecimal."""
    md5: str
    """The content's MD5, in base64."""
    pieces: Callable[[], Iterable[bytes]]
    """A function that yields the content from its start at each call."""

    @classmethod
    def from_chunks(cls, pieces: Callable[[], Iterable[bytes]]) -> Body:
        """Build a body, reading the content once for its length and digests. Raises OSError."""
        length, sha256, md5 = 0, hashlib.sha256(), hashlib.md5(usedforsecurity=False)
        for piece in pieces():
            length += len(piece)
            sha256.update(piece)
            md5.update(piece)
        return cls(length, sha256.hexdigest(), base64.b64encode(md5.digest()).decode(), pieces)

    @classmethod
    def from_file(cls, path: Path, offset: int, length: int) -> Body:
        """Build a body from up to `length` bytes of a file at `offset`. Raises OSError."""

        def pieces() -> Iterable[bytes]:
            left = length
            with path.open("rb") as stream:
                stream.seek(offset)
                while piece := stream.read(min(_PIECE, left)):
                    yield piece
                    left -= len(piece)

        return cls.from_chunks(pieces)


NOTHING = Body.from_chunks(lambda: ())


@dataclass(frozen=True)
class S3Request:
    """One request about a bucket, or about the object `key` in it."""

    method: str
    permission: str
    """The permission that the request needs, such as `s3:GetObject`; for error messages."""
    key: str = ""
    query: Mapping[str, str] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    body: Body = NOTHING


@dataclass(frozen=True)
class Bucket(Addressee):
    """A bucket with the credentials to access it.

    Proxy variables such as HTTPS_PROXY are ignored.
    """

    is_in_host: bool = False
    """Whether the bucket's name is part of the host name instead of the path."""
    ca_cert: str = ""
    """PEM; empty to trust the CAs that the machine trusts."""
    patience: Patience = Patience()
    proxy: Proxy | None = None

    def request(
        self,
        request: S3Request,
        receive: Callable[[http.client.HTTPResponse], bytes] = read_body,
        seconds: float = 0,
    ) -> S3Answer:
        """Send a request, and retry after transient failures. Raises Rejected, StoreError.

        `receive` reads the body of a successful answer. `seconds` overrides `patience.answer`.
        """
        send = functools.partial(self._send_once, request, receive, seconds or self.patience.answer)
        pause = self.patience.pause
        for left in range(self.patience.retries, -1, -1):
            try:
                if isinstance(self.credentials, S3Credentials):
                    return send(self.credentials)
                return _send_awaiting_role(send, self.credentials, self.patience)
            except Rejected as error:
                is_renewed = isinstance(self.credentials, TemporaryCredentials)
                if not left or not (error.may_pass or (is_renewed and error.blames_credentials)):
                    raise
            except CertificateUntrusted as error:
                raise StoreError(
                    f"{self.url} is not trusted: {error}. Set ca_cert to the CA that signed it"
                ) from None
            except (ApiError, Unavailable, ProxyError) as error:
                if not left or (isinstance(error, ProxyError) and not error.may_pass):
                    raise StoreError(f"{self.url} cannot be used: {error}") from None
            time.sleep(pause)
            pause *= 2
        raise AssertionError

    def _send_once(
        self,
        request: S3Request,
        receive: Callable[[http.client.HTTPResponse], bytes],
        seconds: float,
        credentials: S3Credentials,
    ) -> S3Answer:
        """Sign and send a request once. Raises Rejected, ApiError, ProxyError."""
        host, path = self._address(request.key)
        forwarder = self.proxy if urlsplit(self.url).scheme == "http" else None
        if forwarder:
            # A proxy drops the default port from the Host header, which would invalidate the
            # signature. So drop the port before signing.
            host = host.removesuffix(":80")
        query = encode_query(request.query)
        headers = {"Host": host, **request.headers}
        if request.body.length:
            headers["Content-MD5"] = request.body.md5
        target = (request.method, path, query)
        sent = sign_headers(
            credentials, self.region, target, headers, request.body.sha256, time.time()
        )
        # Do not sign Content-Length, because proxies drop the header if it is 0.
        sent["Content-Length"] = str(request.body.length)
        if forwarder:
            path, sent = f"http://{host}{path}", {**sent, **forwarder.headers}
        line = self._connect(host, seconds)
        try:
            _send(line, request, f"{path}?{query}" if query else path, sent)
            response = line.getresponse()
            if forwarder:
                forwarder.check(response, host)
            is_success = response.status in _SUCCESS
            content = receive(response) if is_success else read_body(response)
        except UnicodeError:
            raise StoreError(
                "access_key, region or storage_class is not ASCII text: type it again"
            ) from None
        except (OSError, http.client.HTTPException) as error:
            raise to_api_error(error, connected=True) from None
        finally:
            line.close()
        if credentials.session_token and not is_success:
            # Hide the session token, because an error page may quote the request.
            content = content.replace(credentials.session_token.encode(), b"...")
        answer = S3Answer(response.status, response.headers, content)
        # S3 sends the status before it assembles a multipart upload, so also look for an error in
        # the body of a successful answer.
        if not is_success or b"<Error>" in content.lstrip()[:200]:
            raise Rejected(answer, self, request.permission)
        return answer

    def _address(self, key: str) -> tuple[str, str]:
        """Return the host with its port, and the encoded path."""
        parts = urlsplit(self.url)
        if self.is_in_host:
            return f"{self.name}.{parts.netloc}", quote(f"{parts.path}/{key}")
        return parts.netloc, quote(f"{parts.path}/{self.name}{'/' if key else ''}{key}")

    def _connect(self, host: str, seconds: float) -> http.client.HTTPConnection:
        parts = urlsplit(f"{urlsplit(self.url).scheme}://{host}")
        is_tls = parts.scheme == "https"
        name = parts.hostname or ""
        port = parts.port or (http.client.HTTPS_PORT if is_tls else http.client.HTTP_PORT)
        if self.proxy is None:
            served = dial(name, port, self.patience.connect)
        elif is_tls:
            served = self.proxy.tunnel(name, port, self.patience.connect)
        else:
            served = self.proxy.connect(self.patience.connect)
        try:
            if is_tls:
                served = self._tls_context().wrap_socket(served, server_hostname=name)
        except OSError as error:
            served.close()
            raise to_api_error(error, connected=True) from None
        served.settimeout(seconds)
        line = http.client.HTTPConnection(name, port)
        line.sock = served
        return line

    def _tls_context(self) -> ssl.SSLContext:
        try:
            return tls_context(self.ca_cert)
        except (ssl.SSLError, ValueError):
            raise StoreError("ca_cert is no certificate in PEM format") from None


def _send_awaiting_role(
    send: Callable[[S3Credentials], S3Answer], source: TemporaryCredentials, patience: Patience
) -> S3Answer:
    """Send a request, and retry it while a new IAM role may not be valid yet.

    Once a request has succeeded or this wait has run out, later requests do not wait.
    """
    deadline = time.monotonic() + (patience.new_role if source.may_be_new else 0)
    while True:
        try:
            answer = _send_with_renewal(send, source)
        except (NoRole, Rejected) as error:  # noqa: PERF203
            if isinstance(error, Rejected) and not (error.is_denied or error.blames_credentials):
                raise
            if time.monotonic() >= deadline:
                was_awaited, source.may_be_new = source.may_be_new, False
                if was_awaited and isinstance(error, NoRole):
                    # Raise a plain StoreError, because `Bucket.request` would retry after NoRole.
                    raise StoreError(str(error)) from None
                raise
            time.sleep(patience.pause)
        else:
            source.may_be_new = False
            return answer


def _send_with_renewal(
    send: Callable[[S3Credentials], S3Answer], source: TemporaryCredentials
) -> S3Answer:
    """Send a request. If it is refused, fetch credentials again, and repeat it if they differ."""
    used = source.current()
    try:
        return send(used)
    except ConnectionLost:
        # A server that refuses an upload may hang up before its answer can be read. The credentials
        # may be the cause, so discard them, and the next attempt fetches new ones.
        source.discard()
        raise
    except Rejected as error:
        # Some servers answer expired credentials with a plain denial, so fetch new credentials
        # after a denial too.
        if not (error.blames_credentials or error.is_denied):
            raise
        source.discard()
        if source.current() == used:
            raise
    return send(source.current())


def _send(
    line: http.client.HTTPConnection, request: S3Request, url: str, headers: Mapping[str, str]
) -> None:
    """Send a request, and ignore errors from a server that stops reading it.

    A server may reject an upload before it has the whole body, and the caller must still read that
    answer. Which error a closed TLS connection raises depends on the versions of Python and
    OpenSSL.
    """
    try:
        line.request(request.method, url, request.body.pieces(), headers)
    except (ConnectionError, ssl.SSLError, socket.timeout):
        line.sock.settimeout(_LAST_LOOK)
