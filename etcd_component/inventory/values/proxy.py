"""Readers of the proxy's URL, its login, and the hosts that are exempt from it."""

import ipaddress
import re
from typing import Any, Final

from etcd_component.advice.text import Text
from etcd_component.inventory.values import (
    format_value,
    items,
    network,
    require_fit_on_command_line,
    text,
)
from etcd_component.inventory.values.characters import require_printable
from etcd_component.model.errors import InvalidValue

_LIST: Final = 'write a list without schemes and ports, such as [example.com, "10.0.0.0/8"]'


def url(value: Any) -> str:
    """Read the URL of an HTTP proxy. The port is required, as programs' defaults differ."""
    if network.may_hold_login(value):
        fix = Text("write the URL without it, and set the secret {etcd_proxy_login}")
        raise InvalidValue("it has a login, which would be printed", fix)
    example = "write one such as http://proxy.example.com:3128, which also serves https"
    if isinstance(value, str) and re.fullmatch(r"[^/]+:\d+/?\s*", value):
        value = f"http://{text(value)}"
    server = network.http_server(value, example)
    if network.url_parts(server).port is None:
        raise InvalidValue("it has no port", example)
    return server


def login(value: Any) -> str:
    """Read `user:password`. Errors do not repeat the value."""
    line = value.rstrip("\r\n") if isinstance(value, str) else ""
    require_printable(line)
    if not re.fullmatch(r"[^:]+:.*", line):
        raise InvalidValue("it is not a user with a password", "write user:password")
    return line


def entries(value: Any) -> list[str]:
    """Return the entries of a list, or of a possibly empty string as in `$no_proxy`."""
    lines = (text(item).lower() for item in ([] if value == "" else items(value, _LIST)))
    return [entry for line in lines for entry in re.findall(r"[^\s,;]+", line)]


def is_pattern(entry: str) -> bool:
    """Return whether an entry is like `mirrors.*` in Pigsty's default, which matches no host."""
    return re.fullmatch(r"[\w.-]+\*[\w.*-]*", entry) is not None


def exempt_hosts(value: Any) -> tuple[str, ...]:
    """Read domains, IP addresses and networks: canonical, sorted and without duplicates."""
    if network.may_hold_login(value):
        raise InvalidValue("it has an @", _LIST)
    hosts = set()
    for entry in (each for each in entries(value) if not is_pattern(each)):
        try:
            hosts.add(str(ipaddress.ip_network(network.strip_brackets_or_dot(entry), strict=False)))
        except ValueError:
            domain = re.fullmatch(r"(?:\*?\.)?((?:[\w-]+\.)*[a-z][\w-]*)\.?", entry, re.ASCII)
            if not domain:
                problem = f"{format_value(entry)} is not a domain, an IP address or a network"
                raise InvalidValue(problem, _LIST) from None
            hosts.add(domain[1])
    fix = "name only the mirror and the S3 endpoints, or their domains and networks"
    return require_fit_on_command_line("--no-proxy", sorted(hosts), fix)
