"""Readers of addresses, DNS names, URLs and logins."""

import ipaddress
import re
from typing import Any, Final
from urllib.parse import SplitResult, quote, urlsplit

from etcd_component.advice.text import Text, either
from etcd_component.inventory.values import (
    MAX_LIST_BYTES,
    digits_as_text,
    format_value,
    is_switch,
    items,
    kind,
    require_fit_on_command_line,
    require_not_from_date,
    require_short,
    text,
)
from etcd_component.model.errors import InvalidValue
from etcd_component.text.input_text import trim
from etcd_component.text.words import OMIT

MAX_PORT: Final = 65535
MAX_NAME: Final = 50
"""The length limit of a cluster's name.

It leaves room for `-{seq}` in a certificate's common name of 64 characters.
"""
_LABEL: Final = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")


def may_hold_login(value: Any) -> bool:
    """Return whether a URL may contain a password. Messages must not repeat such a value.

    Any @ in the value counts, because the value may be too malformed to parse as a URL.
    """
    return "@" in str(value)


def url_parts(url: str) -> SplitResult:
    """Split a URL into its parts. Raises InvalidValue for a URL that no client can use."""
    for character in require_short(url, MAX_LIST_BYTES):
        if not character.isprintable() or character in '"\\':
            encoded = quote(character, errors="replace")
            problem = f"it is not a URL: it has the character {format_value(character)}"
            raise InvalidValue(problem, f"delete it, or write {encoded}")
    try:
        parts = urlsplit(url)
    except ValueError:
        raise InvalidValue("it is not a URL", "use brackets for an IPv6 address only") from None
    try:
        _ = parts.port
    except ValueError:
        fix = f"write a port up to {MAX_PORT}, and an IPv6 address in brackets"
        raise InvalidValue("it is not a URL: its port is invalid", fix) from None
    return parts


def http_server(value: Any, fix: str) -> str:
    """Read `http://HOST` with an optional port. Errors omit it, since it may hold a password."""
    url = trim(value).rstrip("/") if isinstance(value, str) else ""
    url = re.sub(r"(?i)^http:", "http:", url)
    if not re.fullmatch(r"http://([\w.-]+|\[[0-9a-fA-F:.]+\])(:[1-9]\d*)?", url, re.ASCII):
        raise InvalidValue("it is not an http:// URL without a login and a path", fix)
    url_parts(url)
    return url


def cluster_name(value: Any) -> str:
    """Read a DNS name in lower case, short enough for a certificate."""
    # Refuse a value such as `True` or `YES`. A cluster may already run under a lower-case name such
    # as `true`, so accept that here; `misread_values` warns if the cluster is new.
    if is_switch(value) and not str(value).islower():
        problem = "this is the name of the cluster, not a switch"
        raise InvalidValue(problem, "write a name such as etcd, or " + OMIT)
    name = text(digits_as_text(value))
    if name == "localhost":
        raise InvalidValue("localhost is the name of every machine", "use another, such as etcd")
    if len(name) > MAX_NAME:
        raise InvalidValue(
            f"{format_value(name)} has {len(name)} characters",
            f"use at most {MAX_NAME}; the limit of certificates is 64, with the instance's number",
        )
    if all(_LABEL.fullmatch(label) for label in name.split(".")):
        return name
    suggestion = re.sub(r"[^a-z0-9.]+", "-", name.lower()).strip("-.")
    is_similar = re.fullmatch(r"[\w .-]+", name, re.ASCII) and _LABEL.fullmatch(suggestion)
    example = f', such as "{suggestion}"' if is_similar else ""
    raise InvalidValue(
        f"{format_value(name)} is not a DNS name",
        f"use lower-case letters and digits, with hyphens between them{example}",
    )


def strip_brackets_or_dot(name: str) -> str:
    """Drop the brackets around an IPv6 address, or the dot at the end of a DNS name."""
    if name.count(":") > 1 and name.startswith("[") and name.endswith("]"):
        return name[1:-1]
    return re.sub(r"(?<=[a-z])\.$", "", name)


def address(value: Any) -> str:
    """Read an IP address or a DNS name (RFC 1123), and return its canonical form."""
    if not isinstance(value, str):
        raise InvalidValue(
            f"{format_value(value)} is not an address", "write the whole address in quotes"
        )
    name = strip_brackets_or_dot(trim(value).lower())
    if "%" in name:
        raise InvalidValue(f"{format_value(value)} has a zone", "use an address without a zone")
    if name.startswith("[") and name.endswith("]"):
        raise InvalidValue(
            f"{format_value(value)} has brackets", f'write it without: "{name[1:-1]}"'
        )
    if re.search(r"\[\w+:\w+\]", name):
        raise InvalidValue(
            f"{format_value(value)} is a range of hosts",
            either("write each machine on its own line", "give each machine a node of its own"),
        )
    try:
        ip = ipaddress.ip_address(name)
    except ValueError:
        return _host_name(name)
    if isinstance(ip, ipaddress.IPv6Address) and ip.ipv4_mapped:
        raise InvalidValue(
            f"{format_value(value)} is an IPv4-mapped address", f'write "{ip.ipv4_mapped}"'
        )
    for is_refused, reason in (
        (ip.is_unspecified, "is the unspecified address"),
        (ip.is_multicast, "is a multicast address"),
        (ip.is_link_local, "is a link-local address"),
        (ip.is_reserved and not ip.is_loopback, "is reserved"),
    ):
        if is_refused:
            raise InvalidValue(f"{ip} {reason}", "write the address that other members connect to")
    return str(ip)


def ssh_host(value: Any) -> str:
    """Read an address in canonical form, or a name as written.

    An SSH alias may have capitals and `_`.
    """
    is_alias = isinstance(value, str) and re.fullmatch(r"\s*[A-Za-z0-9_.-]*[A-Za-z0-9_]\s*", value)
    canonical = address(value.replace("_", "x") if is_alias else value)
    return value.strip() if is_alias else canonical


def server(value: Any) -> str:
    """Read the address of a machine that runs a client, as `ssh_host` does."""
    if not isinstance(value, str):
        raise InvalidValue(f"it is {kind(value)}, not an address", "write one address in quotes")
    if may_hold_login(value):
        raise InvalidValue("it has an @", Text("write the address alone, and set {ansible_user}"))
    return ssh_host(value)


def listen_address(value: Any) -> str:
    """Read an IP address to bind to, in canonical form; `0.0.0.0` and `::` stand for all."""
    try:
        ip = ipaddress.ip_address(strip_brackets_or_dot(text(value)))
    except ValueError:
        fix = 'write one address of the machine without a port, or "0.0.0.0" for all'
        raise InvalidValue(f"{format_value(value)} is not an IP address", fix) from None
    return str(ip) if str(ip) in {"0.0.0.0", "::"} else address(value)  # noqa: S104


def certificate_names(value: Any) -> tuple[str, ...]:
    """Read IP addresses, DNS names and wildcards: canonical, sorted and without duplicates."""
    fix = 'write a list of DNS names and IP addresses, such as [etcd.example.com, "10.0.0.9"]'
    names = set()
    for item in items(value, fix):
        name = strip_brackets_or_dot(
            re.sub(r"^(dns|ip|ip address): ?", "", text(item).lower())
        )  # Drop openssl's prefixes.
        try:
            names.add(str(ipaddress.ip_address(name.partition("%")[0])))
        except ValueError:
            # Allow underscores: they are not valid in host names, but existing certificates have
            # them.
            _host_name(name.removeprefix("*.").replace("_", "x"))
            names.add(name)
    return require_fit_on_command_line(
        "--cert-name", sorted(names), "use fewer, or a wildcard such as *.example.com"
    )


def _host_name(name: str) -> str:
    if re.fullmatch(r"\d+(\.\d+){3}", name) and re.search(r"\b0\d", name):
        problem = f"{format_value(name)} has a leading zero, which some programs read as octal"
        raise InvalidValue(problem, "write the machine's address without leading zeros")
    if re.fullmatch(r"[\d.]+", name):
        raise InvalidValue(
            f"{format_value(name)} is not an IPv4 address", "write four numbers from 0 to 255"
        )
    if "://" in name:
        # The URL may hold a password, so the message does not repeat it.
        raise InvalidValue("it is a URL", "write its address alone, without scheme and port")
    if re.fullmatch(r"[^:]+:\d+", name):
        fix = Text("write the address alone; {ansible_port} is for SSH, {etcd_port} for clients")
        raise InvalidValue(f"{format_value(name)} has a port", fix)
    if ":" in name:
        raise InvalidValue(
            f"{format_value(name)} is not an IPv6 address", "correct it, without brackets"
        )
    if len(name) <= 253 and all(_LABEL.fullmatch(label) for label in name.split(".")):  # noqa: PLR2004
        return name
    raise InvalidValue(
        f"{format_value(name)} is neither an IP address nor a DNS name",
        "write the IP address, or a name that DNS resolves: letters, digits, hyphens and dots",
    )


def user_name(value: Any) -> str:
    """Read the name of a user on a machine, which may have a domain before or after it."""
    name, part = require_short(text(digits_as_text(value))), r"[A-Za-z0-9_][A-Za-z0-9_.@+-]*"
    if not re.fullmatch(rf"({part}\\)?{part}\$?", name):
        raise InvalidValue(
            f"{format_value(name)} is not a user name",
            r"write only the name, such as admin, or 'CORP\jdoe' in single quotes",
        )
    return name


def zone(value: Any) -> str:
    """Read the name of a zone, which may be a number.

    An ambiguous number such as `010` or `1.10` arrives as text, and so keeps its zeros.
    """
    value = digits_as_text(value)
    is_decimal = isinstance(value, float) and 0 < value % 1 < 1
    name = require_not_from_date(text(str(value) if is_decimal else value))
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}", name):
        raise InvalidValue(
            f"{format_value(value)} is not the name of a zone",
            "use up to 63 letters, digits, dots, underscores and hyphens, such as eu-central-1a",
        )
    return name
