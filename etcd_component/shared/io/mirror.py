"""HTTP requests to a mirror: login, redirects, errors."""

from __future__ import annotations

import base64
import http.client
import ssl
import urllib.error
import urllib.request
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any
from urllib.parse import unquote, urlsplit, urlunsplit

from etcd_component.advice.text import Text
from etcd_component.shared.io.https import PASSING_STATUS, tls_context
from etcd_component.shared.io.proxy import Proxy, ProxyError

if TYPE_CHECKING:
    from http.client import HTTPMessage
    from typing import IO

_SCHEMES = ("https", "http", "file")


class DownloadFailed(Exception):
    """The download failed. The text is the reason, without credentials."""


class PassingDownloadFailure(DownloadFailed):
    """The download failed, but another attempt may succeed."""


@dataclass(frozen=True)
class Address:
    """The URL of a file, with the login separated from it."""

    url: str
    shown: str
    """The URL for messages: without the login, and without the query, which may be signed."""
    login: str = field(default="", repr=False)
    """`user:password`; empty without one."""
    proxy: Proxy | None = None
    """The proxy for this URL and for those that it redirects to, unless they are exempt."""

    @classmethod
    def parse(cls, text: str, proxy: Proxy | None = None) -> Address:
        """Parse a URL. Raises DownloadFailed if it is invalid."""
        try:
            parts = urlsplit(text)
            if parts.scheme not in _SCHEMES or not (parts.hostname or parts.scheme == "file"):
                raise ValueError
            _ = parts.port
        except ValueError:
            raise DownloadFailed("it is not an https, http or file URL") from None
        login, _, host = parts.netloc.rpartition("@")
        bare = parts._replace(netloc=host)
        query = "?..." if parts.query else ""
        shown = urlunsplit(bare._replace(query="", fragment="")) + query
        return cls(urlunsplit(bare._replace(fragment="")), shown, unquote(login), proxy)

    @property
    def authorization(self) -> str:
        """The value of the Authorization header for the login."""
        return f"Basic {base64.b64encode(self.login.encode()).decode()}"


def open_url(address: Address, connect: float, answer: float) -> http.client.HTTPResponse:
    """Request a URL and return the unread response. Raises OSError, ValueError, HTTPException.

    `connect` and `answer` are timeouts in seconds, for the connection and for each read. Only
    `address.proxy` is used, never a proxy of the environment. Raises ProxyError if the proxy fails.
    """
    opener = urllib.request.OpenerDirector()
    for handler in (
        _Http(answer, address.proxy),
        _Redirects(address),
        urllib.request.HTTPDefaultErrorHandler(),
        urllib.request.HTTPErrorProcessor(),
        urllib.request.UnknownHandler(),
    ):
        opener.add_handler(handler)
    request = urllib.request.Request(address.url, headers={"User-Agent": "etcd-node"})  # noqa: S310
    if address.login:
        request.add_unredirected_header("Authorization", address.authorization)
    response = opener.open(request, timeout=connect)
    assert isinstance(response, http.client.HTTPResponse)
    return response


def fetch_first_bytes(address: Address, count: int, seconds: float) -> bytes:
    """Fetch up to `count` bytes of a file in a single attempt. Raises DownloadFailed."""
    try:
        with open_url(address, seconds, seconds) as response:
            content = response.read(count)
            if len(content) < count and response.length:
                raise DownloadFailed("the transfer was interrupted")
            return content
    except (OSError, http.client.HTTPException, ValueError, ProxyError) as error:
        raise DownloadFailed(reason(error)) from None


class _Http(urllib.request.HTTPSHandler):
    """Connections that use the request's timeout to connect, and `answer` for each read."""

    def __init__(self, answer: float, proxy: Proxy | None) -> None:
        super().__init__()
        self._answer_seconds = answer
        self._proxy = proxy

    def https_open(self, request: urllib.request.Request) -> http.client.HTTPResponse:
        proxy = self._proxy if self._proxy and self._proxy.serves(request.full_url) else None
        is_tls = request.type == "https"
        connection = self._connection(proxy, is_tls=is_tls)
        if is_tls or proxy is None:
            return self.do_open(connection, request)
        request.selector = f"http://{request.host}{request.selector}"
        for name, value in proxy.headers.items():
            request.add_unredirected_header(name, value)
        response = self.do_open(connection, request)
        proxy.check(response, request.host)
        return response

    http_open = https_open
    http_request = https_request = urllib.request.AbstractHTTPHandler.do_request_

    def _connection(self, proxy: Proxy | None, *, is_tls: bool) -> Any:
        seconds = self._answer_seconds

        class Connection(http.client.HTTPConnection):
            default_port = http.client.HTTPS_PORT if is_tls else http.client.HTTP_PORT
            timeout: float

            def connect(self) -> None:
                if proxy is None:
                    super().connect()
                elif is_tls:
                    self.sock = proxy.tunnel(self.host, self.port, self.timeout)
                else:
                    self.sock = proxy.connect(self.timeout)
                if is_tls:
                    self.sock = tls_context().wrap_socket(self.sock, server_hostname=self.host)
                self.sock.settimeout(seconds)

        return Connection


class _Redirects(urllib.request.HTTPRedirectHandler):
    """Follows redirects, but not from https to http, and sends the login only to the mirror."""

    max_redirections = 5

    def __init__(self, address: Address) -> None:
        self._address = address

    def http_error_308(self, *answer: Any) -> Any:
        """Handle 308 like 307; Python does so since 3.11."""
        return self.http_error_302(*answer)

    def redirect_request(
        self,
        req: urllib.request.Request,
        fp: IO[bytes],
        code: int,
        msg: str,
        headers: HTTPMessage,
        newurl: str,
    ) -> urllib.request.Request | None:
        """Return the request for the new location."""
        if req.type == "https" and urlsplit(newurl).scheme != "https":
            raise DownloadFailed("the mirror redirects from https to http, which is not followed")
        if code == http.HTTPStatus.PERMANENT_REDIRECT:
            code = http.HTTPStatus.TEMPORARY_REDIRECT
        following = super().redirect_request(req, fp, code, msg, headers, newurl)
        if following and self._address.login and _origin(newurl) == _origin(self._address.url):
            following.add_unredirected_header("Authorization", self._address.authorization)
        return following


def _origin(url: str) -> tuple[str, str]:
    parts = urlsplit(url)
    return parts.scheme, parts.netloc


def may_pass(error: Exception) -> bool:
    """Return whether another attempt may succeed, because the mirror is only down or busy."""
    if isinstance(error, ProxyError):
        return error.may_pass
    if isinstance(error, urllib.error.HTTPError):
        return error.code in PASSING_STATUS
    if isinstance(error, urllib.error.URLError):
        return isinstance(error.reason, Exception) and may_pass(error.reason)
    return isinstance(error, OSError) and not isinstance(error, ssl.SSLCertVerificationError)


def reason(error: object) -> str:
    """Describe a download error without its URL, which Python's own text may contain."""
    if isinstance(error, ProxyError):
        return str(error)
    if isinstance(error, urllib.error.HTTPError):
        answer = f"the mirror answers {error.code} {error.reason}".rstrip()
        if error.code == http.client.NOT_FOUND:
            answer += Text(": it does not have this release, so check {etcd_version}")
        return answer
    if isinstance(error, urllib.error.URLError):
        return reason(error.reason)
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the mirror's certificate is not trusted: {error.verify_message}"
    if isinstance(error, ssl.SSLError):
        return f"TLS failed: {(error.reason or 'no reason').replace('_', ' ').lower()}"
    if isinstance(error, OSError):
        return (error.strerror or str(error) or type(error).__name__).lower()
    return f"the mirror's answer cannot be read ({type(error).__name__})"
