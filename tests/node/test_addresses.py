"""Clusters whose members have IPv6 addresses or host names instead of IPv4 addresses."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from dev.lab import Lab
from dev.waiting import eventually
from tests.node.conftest import SUBNET
from tests.node.members import Members


def by_ipv6(lab: Lab) -> Callable[[int], str]:
    for node in (10, 11, 12):
        lab.exec(node, "ip", "-6", "addr", "add", f"fd00:10:13::{node}/64", "dev", "eth0", "nodad")
    return lambda seq: f"fd00:10:13::{seq + 9}"


def by_name(lab: Lab) -> Callable[[int], str]:
    lines = "".join(f"{SUBNET}.{node} node{node}.example.org\n" for node in (10, 11, 12))
    for node in (10, 11, 12):
        lab.exec(node, "sh", "-c", "cat >>/etc/hosts", stdin=lines)
    return lambda seq: f"node{seq + 9}.example.org"


@pytest.mark.slow
@pytest.mark.parametrize("assign_addresses", [by_ipv6, by_name])
def test_cluster_lifecycle_with_ipv6_addresses_and_host_names(
    nodes: Lab, assign_addresses: Callable[[Lab], Callable[[int], str]]
) -> None:
    three = Members(nodes, 3, addresses=assign_addresses(nodes))
    three.prepare_all()
    preflight = ["--name", "etcd-1", "--address", three.address(1), "--data", "/data/etcd"]
    assert "preflight passed" in three.run(1, "preflight", *preflight).stdout
    three.start_founders([1, 2], access=True)
    assert "joined the cluster; runs, voter" in three.join(3, founders=[1, 2]).stdout
    assert three.run(1, "status").stdout.count("runs") == 3

    three.change(snapshot_count=9997)
    for seq in three.seqs:
        assert "restarted" in three.rollout(seq).stdout
    output = three.leave(3).stdout
    assert "removed from the cluster" in output
    # Without the second member, the first could no longer learn that the removal is committed.
    eventually(
        "the first member has applied the removal",
        lambda: "etcd-3" not in three.run(1, "status", check=False).stdout,
    )
    three.stop(2)
    output = three.run(1, "status", check=False).stdout
    assert "etcd-3" not in output
    assert f"not-running at {three.instance(2).peer_url}" in output
