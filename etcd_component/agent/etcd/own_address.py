"""How the agent reaches a member whose advertised address is not on its machine.

A NAT gateway or a load balancer may not lead a connection back to where it came from.
"""

from __future__ import annotations

import socket
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from etcd_component.agent.system import host, resolver
from etcd_component.etcd_api import connection, hidden_urls
from etcd_component.etcd_api.errors import Unresolved
from etcd_component.shared.io import files
from etcd_component.shared.values.parsing import value_in

if TYPE_CHECKING:
    from pathlib import Path

LOOPBACK = "127.0.0.1"
WILDCARDS = ("0.0.0.0", "::")  # noqa: S104


def local_substitute(configuration: str, name: str | None, port: int | None) -> str:
    """Return the local address to dial instead of the member's advertised host and port.

    The result is empty for any other host and port, and if the advertised host is on this machine.
    """
    for advertised, listening in (
        ("initial-advertise-peer-urls", "listen-peer-urls"),
        ("advertise-client-urls", "listen-client-urls"),
    ):
        own = urlsplit(hidden_urls.reveal(value_in(configuration, advertised)))
        if (own.hostname, own.port) != (name, port):
            continue
        urls = value_in(configuration, listening).split(",")
        bound = [urlsplit(url).hostname or "" for url in urls]
        if name and name not in bound and not _is_here(name):
            return LOOPBACK if bound[-1] in WILDCARDS else bound[-1]
    return ""


def _is_here(name: str) -> bool:
    return bool({*(resolver.look_up(name) or ())} & {*host.own_addresses()})


def dial(configuration: Path, name: str, port: int, seconds: float) -> socket.socket:
    """Connect like `connection.dial`, but reach the member's own address locally.

    `configuration` is the member's configuration file. Also raises OSError. A caller with less than
    the usual time, such as a probe, does not wait for a slow name server.
    """
    local = local_substitute(files.read_text(configuration), name, port)
    if not local and seconds < connection.CONNECT_SECONDS and resolver.look_up(name) is None:
        raise Unresolved(f"{name} cannot be resolved: the name server does not answer")
    if local in {"", LOOPBACK}:
        return connection.dial(local or name, port, seconds)
    # Connect from loopback: the peer port accepts only source addresses that the certificate names.
    return socket.create_connection(
        (local, port), seconds, ("::1" if ":" in local else LOOPBACK, 0)
    )
