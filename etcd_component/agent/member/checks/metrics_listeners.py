"""The check that etcd can listen where the option `listen-metrics-urls` says."""

from __future__ import annotations

import errno
import socket
from urllib.parse import urlsplit

from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.agent.system import host, tcp
from etcd_component.shared.io.output import refuse
from etcd_component.shared.values.parsing import value_in

KEY = "listen-metrics-urls"


def require_usable(settings: str, unit: str) -> None:
    """Raise Refusal if the machine lacks a listener's address, or another program has its port.

    etcd would exit at each start. `unit` runs the member, whose own listeners are no obstacle.
    """
    for url in value_in(settings, KEY).split(","):
        if obstacle := _find_obstacle(url.strip(), unit):
            refuse(
                Coded(
                    "metrics-listener-unusable",
                    "{name}: etcd would not start with {url}, because {obstacle}; its configuration"
                    " was not changed. Correct {key} in {etcd_options}",
                    name=value_in(settings, "name"),
                    url=url.strip(),
                    obstacle=obstacle,
                    key=KEY,
                )
            )


def _find_obstacle(url: str, unit: str) -> str:
    try:
        parts = urlsplit(url.replace("//localhost:", "//127.0.0.1:"))
        address, port = tcp.normalize_address(parts.hostname or ""), parts.port
    except ValueError:
        return ""  # The preview judges the form of the URL.
    if not (address and port):
        return ""
    error = _bind_error(address, port)
    if error == errno.EADDRNOTAVAIL:
        return Text("this machine lacks the address {address}", address=address)
    if error == errno.EADDRINUSE and (holder := host.holder_of_port(port, unit)):
        return Text("the port {port} is in use by {holder}", port=port, holder=holder)
    return ""


def _bind_error(address: str, port: int) -> int | None:
    try:
        with socket.socket(tcp.family_of(address)) as trial:
            # Go sets this option on each listener, so that closed connections are no obstacle.
            trial.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            trial.bind((address, port))
    except OSError as error:
        return error.errno
    return None
