"""Faults of the options that hold URLs: see `types.NewURLs` and `checkBindURLs` in etcd."""

import ipaddress
import re
from collections.abc import Iterator
from typing import Final

from etcd_component.advice.codes import Coded
from etcd_component.inventory.option_faults.fault import Config, OptionFault
from etcd_component.inventory.values import format_value

_METRICS: Final = "listen-metrics-urls"
_URL: Final = re.compile(r"(?i:https?)://(?P<host>\[[^/\s]+\]|[^/:@\s]+):(?P<port>[0-9]{1,9})")
_UNIX: Final = ("unix:", "unixs:")
_UNPRIVILEGED_PORTS: Final = range(1024, 65536)


def find(config: Config) -> Iterator[OptionFault]:
    """Yield the faults of the listeners for metrics, and of the origins for CORS."""
    for url in _split(config.get(_METRICS)):
        if problem := _listener_problem(url):
            fix = "write a URL such as http://127.0.0.1:2381"
            yield OptionFault(_METRICS, problem, fix, may_run=url.startswith(_UNIX))
    for origin in _split(config.get("cors")):
        if config["cors"] != "*" and not _URL.fullmatch(origin):
            problem = Coded(
                "cors-origin-invalid",
                "etcd would exit, because {origin} is not a URL with a port and without a path",
                origin=format_value(origin),
            )
            yield OptionFault(
                "cors", problem, 'write URLs such as https://example.com:8443, or exactly "*"'
            )


def _split(urls: str | None) -> list[str]:
    return [url.strip() for url in urls.split(",")] if urls else []


def _listener_problem(url: str) -> Coded | None:
    if url.startswith(_UNIX):
        return Coded(
            "metrics-on-unix-socket",
            "etcd ignores the path of a Unix socket, and cannot write to its working directory",
        )
    match = _URL.fullmatch(url)
    if not (match and _is_address(match["host"])):
        # Do not repeat the URL, which may hold a password.
        return Coded(
            "metrics-url-invalid",
            "etcd would exit unless each URL has a scheme, an IP address and a port, and no path",
        )
    if int(match["port"]) not in _UNPRIVILEGED_PORTS:
        return Coded(
            "metrics-port-privileged",
            "etcd has no privileges, so it needs a port from 1024 to 65535, not {port}",
            port=int(match["port"]),
        )
    return None


def _is_address(host: str) -> bool:
    try:
        address = ipaddress.ip_address(host.strip("[]"))
    except ValueError:
        return host == "localhost"
    return "%" not in host and isinstance(address, ipaddress.IPv6Address) == host.startswith("[")
