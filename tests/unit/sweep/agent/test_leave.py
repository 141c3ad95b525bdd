"""A member leaves, or is removed."""

import pytest


@pytest.mark.sweeps("etcd-node remove-member")
def test_a_lost_member_is_removed(node, sweep):
    node.etcd.down.add(3)
    line = "remove-member --owner ours --name etcd-1 --lost etcd-3=https://10.0.0.3:2380"
    assert "etcd member 3" not in sweep(node, node.command(line))
