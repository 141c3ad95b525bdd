"""How a program reaches etcd, whatever the form of its configuration."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from etcd_component.guest.system import systemd

_PORT = 2379
DISCOVERY = ("srv", "discovery_srv", "srv_domain")
"""Patroni's settings for DNS discovery, which take precedence over `hosts`."""


class TlsPaths(NamedTuple):
    """The paths of the three TLS files. A path that is not set is empty."""

    ca: str = ""
    cert: str = ""
    key: str = ""


class ConnectionSettings(NamedTuple):
    """The endpoints, TLS files and login with which a program connects to etcd."""

    urls: tuple[str, ...] = ()
    paths: TlsPaths = TlsPaths()
    user: str = ""
    password: str = ""

    @property
    def endpoints(self) -> tuple[str, ...]:
        """The URLs as `host:port`."""
        return tuple(url.partition("://")[2] for url in self.urls)

    @property
    def login(self) -> tuple[str, str]:
        """User and password."""
        return self.user, self.password


def from_section(etcd: Mapping[str, Any]) -> ConnectionSettings:
    """Parse the section `etcd3` as Patroni does. Raises ValueError for an invalid URL.

    A setting with an empty value is skipped even if Patroni cannot start with it, so that an update
    can still edit the file and delete that setting. A user or password that Patroni cannot send to
    etcd is skipped too.
    """
    user, password = etcd.get("username"), etcd.get("password")
    hosts, port = etcd.get("hosts") or [], etcd.get("port") or _PORT
    if not isinstance(hosts, list):
        hosts = str(hosts).split(",")
    hosts = [host.strip() for host in hosts if isinstance(host, str) and host.strip()]
    if url := etcd.get("proxy", etcd.get("url")):
        parts = urlsplit(str(url))
        hosts, port = [str(url)], _PORT
        # Patroni starts with the login in the URL, and then replaces it by `username` and
        # `password`. If the two logins differ, treat the program as having no usable login.
        if (parts.username, parts.password) != (user, password):
            user = password = None
    elif not hosts and (host := str(etcd.get("host") or "")):
        hosts = [re.sub(r":\d+$", "", host) if etcd.get("port") else host]
    if any(map(etcd.get, DISCOVERY)) and "proxy" not in etcd:
        hosts = []
    paths = (etcd.get("cacert") or etcd.get("ca_cert"), etcd.get("cert"), etcd.get("key"))
    return ConnectionSettings(
        tuple(_url(host, etcd.get("protocol") or "http", port) for host in hosts),
        TlsPaths(*(str(path or "") for path in paths)),
        user if isinstance(user, str) else "",
        password if isinstance(password, str) else "",
    )


def _url(host: str, protocol: str, port: object) -> str:
    host = re.sub(r"(?i)^([\da-f]*:[\da-f:]*):(\d+)$", r"[\1]:\2", host)  # Patroni takes bare IPv6.
    parts = urlsplit(host if "://" in host else f"{protocol}://{host}")
    address = parts.netloc.rpartition("@")[2]
    return f"{parts.scheme}://{address}" + ("" if parts.port else f":{port}")


def from_variables(text: str) -> ConnectionSettings:
    """Parse the text of `etcdctl.env`."""
    found = systemd.parse_shell_variables(text)
    names = ("ENDPOINTS", "CACERT", "CERT", "KEY", "USER", "PASSWORD")
    urls, ca, cert, key, user, password = (found.get(f"ETCDCTL_{name}", "") for name in names)
    if not password:
        user, _, password = user.partition(":")
    return ConnectionSettings(
        tuple(filter(None, urls.split(","))), TlsPaths(ca, cert, key), user, password
    )
