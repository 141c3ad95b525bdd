"""The HTTP proxy for downloads and S3. It is a setting, never taken from the environment.

https goes through a tunnel (CONNECT). Plain http is sent to the proxy with its whole URL, because
proxies such as Squid open tunnels only to port 443 by default.
"""

from __future__ import annotations

import base64
import http.client
import ipaddress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.etcd_api.connection import dial, to_api_error
from etcd_component.etcd_api.errors import ApiError

if TYPE_CHECKING:
    import socket

LOGIN_NAME = "proxy"
"""The `name` that marks the proxy's login among the logins on a command's standard input."""


class ProxyError(Exception):
    """The proxy refuses or cannot be reached. The text says why and what helps."""

    def __init__(self, text: str, *, may_pass: bool = False) -> None:
        """Build the error. `may_pass` says whether another attempt may succeed."""
        super().__init__(f"{text} (see `etcd-cluster help closed-networks/a-proxy`)")
        self.may_pass = may_pass


@dataclass(frozen=True)
class Proxy:
    """An HTTP proxy."""

    url: str
    """`http://host:port`."""
    login: str = field(default="", repr=False)
    """`user:password`; empty without one."""
    exempt: tuple[str, ...] = ()
    """Domains, and networks in CIDR notation, that are reached directly."""

    def serves(self, url: str) -> bool:
        """Return whether requests for a URL go through the proxy. Names are not resolved."""
        host = (urlsplit(url).hostname or "").rstrip(".")
        try:
            address = ipaddress.ip_address(host)
        except ValueError:
            return not any(f".{host}".endswith(f".{domain}") for domain in self.exempt)
        return not any(address in ipaddress.ip_network(each) for each in self.exempt if "/" in each)

    @property
    def headers(self) -> dict[str, str]:
        """The headers for the proxy itself. Never send them inside a tunnel."""
        token = base64.b64encode(self.login.encode()).decode()
        return {"Proxy-Authorization": f"Basic {token}"} if token else {}

    def connect(self, seconds: float) -> socket.socket:
        """Connect to the proxy itself, as for a plain http request. Raises ProxyError."""
        parts = urlsplit(self.url)
        try:
            return dial(parts.hostname or "", parts.port or http.client.HTTP_PORT, seconds)
        except ApiError as error:
            text = f"the proxy {self.url} cannot be reached ({error}): check its URL and firewall"
            raise ProxyError(text, may_pass=True) from None

    def tunnel(self, host: str, port: int, seconds: float) -> socket.socket:
        """Open a tunnel to a server, whose name the proxy resolves. Raises ProxyError."""
        server = f"[{host}]:{port}" if ":" in host else f"{host.encode('idna').decode()}:{port}"
        headers = (f"{name}: {value}" for name, value in {"Host": server, **self.headers}.items())
        request = "\r\n".join((f"CONNECT {server} HTTP/1.1", *headers, "", ""))
        connection = self.connect(seconds)
        try:
            connection.sendall(request.encode())
            with http.client.HTTPResponse(connection, method="CONNECT") as response:
                response.begin()
        except OSError as error:
            connection.close()
            why = to_api_error(error, connected=True)
            text = f"the proxy {self.url} opens no tunnel to {server} ({why}): check its log"
            raise ProxyError(text, may_pass=True) from None
        except http.client.HTTPException:
            connection.close()
            raise ProxyError(f"{self.url} is not an HTTP proxy: correct its URL") from None
        if response.status != http.client.OK:
            connection.close()
            raise self._refusal(response.status, server)
        return connection

    def check(self, response: http.client.HTTPResponse, server: str) -> None:
        """Raise ProxyError if the response to a plain http request is the proxy's own error.

        Only status 407 always comes from a proxy. Squid and Tinyproxy mark their other errors in
        the headers.
        """
        if (
            response.status == http.client.PROXY_AUTHENTICATION_REQUIRED
            or "X-Squid-Error" in response.headers
            or response.headers.get("Server", "").startswith("tinyproxy")
        ):
            response.close()
            raise self._refusal(response.status, server)

    def _refusal(self, status: int, server: str) -> ProxyError:
        """Return the error for a proxy's refusal.

        The proxy's own text is left out, because it may quote the request's headers with the login.
        """
        # Treat 401 like 407, because Tinyproxy answers a wrong password with 401.
        if status in {http.client.PROXY_AUTHENTICATION_REQUIRED, http.client.UNAUTHORIZED}:
            problem = "rejects the login" if self.login else "requires a login"
            fix = "set a user and a password that it accepts by Basic authentication"
        elif status == http.client.FORBIDDEN:
            problem = f"denies access to {server}"
            fix = "allow this machine, that host and its port there, or exempt the host"
        else:
            problem, fix = f"does not connect to {server}", "check its log, or exempt the host"
        return ProxyError(
            f"the proxy {self.url} {problem} (status {status}): {fix}",
            may_pass=status >= http.client.INTERNAL_SERVER_ERROR,
        )
