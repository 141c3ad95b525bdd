"""A restore from a surviving member."""

from __future__ import annotations

from dev.nodes.inspection import FIRST
from tests.live.data import keys
from tests.live.hosts import names, write_hosts

LOST: dict[str, object] = {"etcd_lost": True}


def restore_from_a_survivor_recovers_lost_quorum(stack, nodes, connect):
    """Of three members that were restored once, etcd-3 is left, and etcd-4 and etcd-5 join it."""
    client = connect(stack)
    added = [f"/key/{number:03}" for number in range(100)]
    expected = sorted(keys(client) + added)
    for key in added:
        client("put", key, "x")
    stack.edit(etcd_restore={"from": "etcd-3", "number": 2})
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "the cluster has a leader, so it has its quorum" in refused.text
    assert keys(client) == expected

    nodes.kill(FIRST)
    nodes.kill(FIRST + 1)
    hosts = {1: LOST, 2: LOST, 3: {}, 4: {}, 5: {}}
    write_hosts(stack, nodes, hosts, etcd_restore={"from": "etcd-3", "number": 2})
    previewed = stack.preview().text
    assert "ALL DATA IS REPLACED by that of etcd-3." in previewed
    assert "start another machine" not in previewed
    assert "YOU MUST FENCE etcd-1" in stack.up().text

    assert keys(connect(stack)) == expected
    connect(stack).assert_one_healthy_cluster(*names(3, 4, 5))
    assert stack.up().changed == {}
