"""Clusters whose machines get other addresses."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.stack import Stack
from dev.lab import Lab
from dev.lab.shell import attempt
from tests.live.hosts import names

NAT = 120


def address(lab: Lab, number: int) -> str:
    return f"{lab.naming.subnet}.{number}"


@pytest.fixture
def network(nodes: Lab) -> Iterator[Lab]:
    """Clean nodes, and the removal of this machine's route to the address behind NAT."""
    yield nodes
    attempt(["ip", "route", "delete", address(nodes, NAT), "dev", nodes.naming.bridge])


def write(stack: Stack, lab: Lab, *numbers: int, **more: Mapping[str, object]) -> None:
    """The members 1, 2, ... at these addresses; `more` are variables by `etcd_1`, ..."""
    hosts = {
        address(lab, number): {"etcd_seq": seq, **more.get(f"etcd_{seq}", {})}
        for seq, number in enumerate(numbers, 1)
    }
    variables = stack.config["inventory"]["etcd"]["vars"] | {"etcd_backup": True}
    stack.write({"inventory": {"etcd": {"hosts": hosts, "vars": variables}}})


def identity(
    client: EtcdctlClient, lab: Lab, *numbers: int, peer_port: int = 2380
) -> tuple[int, list[int]]:
    """The IDs of a healthy cluster at these addresses, and of its members."""
    cluster_id = client.assert_one_healthy_cluster(*names(1, 2, 3))
    members = [member for _, member in sorted(client.members().items())]
    assert [member["peerURLs"] + member["clientURLs"] for member in members] == [
        [f"https://{address(lab, number)}:{port}" for port in (peer_port, 2379)]
        for number in numbers
    ]
    return cluster_id, [member["ID"] for member in members]
