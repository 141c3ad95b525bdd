"""Types and pure helpers for evaluating the rules of ufw and firewalld."""

from __future__ import annotations

import ipaddress
from typing import TYPE_CHECKING, NamedTuple

from etcd_component.shared.values.parsing import as_number

if TYPE_CHECKING:
    from collections.abc import Iterable

SOURCE = "ADDRESS"
"""The placeholder for the caller's address in a command."""


class PacketOrigin(NamedTuple):
    """How a caller's packets arrive at this machine.

    An empty address means that the address is unknown. It matches every `allow` rule, but only the
    `deny` rules for all addresses. So for an unknown caller, a port counts as closed only if it is
    closed to everyone.
    """

    family: str
    """Either ipv4 or ipv6."""
    source: str
    destination: str
    interface: str


class Block(NamedTuple):
    """The ports that a firewall closes to one origin, and how to open them to that origin alone."""

    summary: str
    """The problem in words, such as "ufw closes port 2380"."""
    command: str
    first: str = ""
    """What the operator must do before `command` can work; empty if nothing."""


def contains(addresses: str, address: str) -> bool:
    """Return whether a network or a range `FIRST-LAST` contains an address.

    Return False if either cannot be parsed.
    """
    first, _, last = addresses.partition("-")
    try:
        low, high = (ipaddress.ip_network(each, strict=False) for each in (first, last or first))
        parsed = ipaddress.ip_address(address)
    except ValueError:
        return False
    return parsed.version == low.version and int(low[0]) <= int(parsed) <= int(high[-1])


def covers(ports: str, port: int) -> bool:
    """Return whether a list such as `22,2379:2380`, or a range `2379-2380`, has a port."""
    ranges = ([*map(as_number, part.split(":"))] for part in ports.replace("-", ":").split(","))
    return any(min(ends) <= port <= max(ends) for ends in ranges)


def describe_ports(ports: Iterable[int]) -> str:
    """Return the ports as a message names them."""
    return " and ".join(f"port {port}" for port in sorted(set(ports)))
