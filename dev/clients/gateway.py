"""Logins that threads share, and their connections to members."""

import base64
import os
import socket
import ssl
import threading
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any, Self

from etcd_component.etcd_api.connection import Connection, client_context, dial
from etcd_component.etcd_api.errors import AuthNotEnabled

TIMEOUT = 2.0
"""Seconds that one request may take."""
_VALUE = 512 * 1024
"""Bytes; etcd takes requests of up to 1.5 MiB."""

Dial = Callable[[str, int, float], socket.socket]
"""Opens a TCP connection to a host and a port within so many seconds."""


class Access:
    """Credentials that all connections share: TLS, user, password, token."""

    def __init__(
        self, urls: Iterable[str], tls: ssl.SSLContext, password: str, dial: Dial = dial
    ) -> None:
        """Client URLs, TLS with a client's certificate, and root's password."""
        self.urls = list(urls)
        self.tls = tls
        self.dial = dial
        self.password = password
        self._login = {"name": "root", "password": password}
        self._lock = threading.Lock()
        self.token = ""

    @classmethod
    def of(cls, directory: Path, outputs: Mapping[str, Any]) -> Self:
        """From the outputs of a stack with one cluster, secrets included.

        Certificate files go into `directory`.
        """
        (cluster,) = outputs["client_urls"]
        files = {name: directory / name for name in ("ca_cert", "client_cert", "client_key")}
        for name, file in files.items():
            file.touch(mode=0o600)
            file.write_text(outputs[name][cluster])
        tls = client_context(files["ca_cert"], files["client_cert"], files["client_key"])
        urls = outputs["client_urls"][cluster].split(",")
        return cls(urls, tls, outputs["root_password"][cluster])

    def sessions(self) -> list["Member"]:
        """A new connection to each member, for one thread."""
        return [Member(url, self) for url in self.urls]

    def renew(self, stale: str, member: "Member") -> None:
        """Log in at a member, unless another thread has done so since `stale` was current.

        Raises ApiError.
        """
        with self._lock:
            if self.token != stale:
                return
            try:
                answer = member.call("auth/authenticate", self._login, token="")
            except AuthNotEnabled:
                return
            self.token = str(answer["token"])


class Member:
    """One thread's connection to one member, kept open between requests."""

    def __init__(self, url: str, access: Access) -> None:
        """Does not connect yet."""
        self._access = access
        self._connection = Connection(url, access.tls, access.dial)
        self._last_token = access.token

    def log_in(self) -> None:
        """Replace the token of the last call, unless another thread has. Raises ApiError."""
        self._access.renew(self._last_token, self)

    def call(
        self,
        method: str,
        body: Mapping[str, Any],
        token: str | None = None,
        seconds: float | None = None,
    ) -> Any:
        """Call the gateway and return its response. After an ApiError, the next call reconnects."""
        if token is None:
            token = self._last_token = self._access.token
        return self._connection.call(method, body, token, seconds or TIMEOUT)

    def close(self) -> None:
        """Close the connection, if there is one."""
        self._connection.close()


def fill(access: Access, mib: int) -> None:
    """Write that much random data. A second call overwrites the same keys."""
    member = Member(access.urls[0], access)
    member.log_in()
    for number in range(mib * 1024 * 1024 // _VALUE):
        value = base64.b64encode(os.urandom(_VALUE)).decode()
        member.call("kv/put", {"key": encoded(f"/fill/{number}"), "value": value}, seconds=60)
    member.close()


def prefix_range(prefix: str) -> dict[str, str]:
    """The fields of a request for all keys below a prefix that ends with a slash."""
    return {"key": encoded(prefix), "range_end": encoded(f"{prefix[:-1]}0")}


def encoded(text: str) -> str:
    """Encode a key or value for the gateway."""
    return base64.b64encode(text.encode()).decode()


def decoded(text: str) -> str:
    """Decode a key or value from the gateway."""
    return base64.b64decode(text).decode()
