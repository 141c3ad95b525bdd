"""Inventories for tests, with hosts by number on nodes of the lab."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from dev.driver.stack import Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST

NODES = range(FIRST, FIRST + 3)
NAMES = ("etcd-1", "etcd-2", "etcd-3")


def names(*seqs: int) -> list[str]:
    return [f"etcd-{seq}" for seq in seqs]


def write_hosts(
    stack: Stack,
    lab: Lab,
    hosts: Mapping[int, Mapping[str, object]],
    *,
    on_node: Mapping[int, int] | None = None,
    **variables: object,
) -> None:
    """Write an inventory of these hosts, given by number with their variables.

    Each host is on the node with its number, except those in `on_node`.
    """
    numbers = on_node or {}
    addressed = {
        lab.address(numbers.get(seq, seq) - 1): {"etcd_seq": seq, **extra}
        for seq, extra in hosts.items()
    }
    group_variables = {"etcd_cluster": "etcd", **variables}
    stack.write({"inventory": {"etcd": {"hosts": addressed, "vars": group_variables}}})


def group(name: str, addresses: list[str], **variables: Any) -> dict[str, Any]:
    """A cluster of an inventory."""
    hosts = {address: {"etcd_seq": seq} for seq, address in enumerate(addresses, start=1)}
    return {"hosts": hosts, "vars": {"etcd_cluster": name, **variables}}
