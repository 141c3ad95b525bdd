"""How a program reaches etcd, whatever the form of its configuration."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from etcd_component.guest import systemd

_PORT = 2379
DISCOVERY = ("srv", "discovery_srv", "srv_domain")
"""Patroni's keys for a search in DNS, which beats `hosts`."""


class TlsPaths(NamedTuple):
    """The three files of TLS; empty for one that is not set."""

    ca: str = ""
    cert: str = ""
    key: str = ""


class ConnectionSettings(NamedTuple):
    """Endpoints, files and login."""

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


def of_section(etcd: Mapping[str, Any]) -> ConnectionSettings:
    """Return what Patroni makes of its section `etcd3`. Raises ValueError for an invalid URL."""
    user, password = etcd.get("username"), etcd.get("password")
    hosts = etcd.get("hosts") or etcd.get("host") or []
    if url := etcd.get("proxy") or etcd.get("url"):
        parts = urlsplit(str(url))
        hosts, user, password = [url], parts.username, parts.password
    if any(key in etcd for key in DISCOVERY):
        hosts = []
    if not isinstance(hosts, list):
        hosts = str(hosts).split(",")
    return ConnectionSettings(
        tuple(_url(str(host).strip(), etcd) for host in hosts),
        TlsPaths(*(str(etcd.get(key) or "") for key in ("cacert", "cert", "key"))),
        str(user or ""),
        str(password or ""),
    )


def _url(host: str, etcd: Mapping[str, Any]) -> str:
    parts = urlsplit(host if "://" in host else f"{etcd.get('protocol', 'http')}://{host}")
    address = parts.netloc.rpartition("@")[2]
    return f"{parts.scheme}://{address}" + ("" if parts.port else f":{etcd.get('port', _PORT)}")


def of_variables(text: str) -> ConnectionSettings:
    """Return what the text of `etcdctl.env` says."""
    found = systemd.variables(text)
    names = ("ENDPOINTS", "CACERT", "CERT", "KEY", "USER", "PASSWORD")
    urls, ca, cert, key, user, password = (found.get(f"ETCDCTL_{name}", "") for name in names)
    if not password:
        user, _, password = user.partition(":")
    return ConnectionSettings(
        tuple(filter(None, urls.split(","))), TlsPaths(ca, cert, key), user, password
    )
