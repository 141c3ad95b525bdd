"""A lost member is replaced, and its machine returns."""

from __future__ import annotations

from dev.nodes.inspection import FIRST, shell
from tests.live.hosts import names, write_hosts


def lost_member_is_replaced_in_one_edit_and_returns_under_a_new_number(stack, nodes, connect):
    """The members are etcd-3 to etcd-5, and the first node is free."""

    def declare(hosts):
        write_hosts(stack, nodes, {3: {}, 4: {}} | hosts, on_node={6: 1, 7: 5})

    cluster_id = connect(stack).assert_one_healthy_cluster(*names(3, 4, 5))
    nodes.kill(FIRST + 4)

    declare({5: {"etcd_lost": True}, 6: {}})
    replaced = stack.up()
    assert "etcd-5: the lost member was removed from the cluster" in replaced.text
    assert "dial" not in replaced.text.lower()
    assert connect(stack).assert_one_healthy_cluster(*names(3, 4, 6)) == cluster_id
    assert stack.up().changed == {}

    declare({6: {}})
    assert "dial" not in stack.up().text.lower()
    nodes.start(FIRST + 4)
    # Its etcd may fail and be restarted a few times before it stays down.
    assert "was removed from its cluster" in shell(nodes, FIRST + 4, "etcd-node status || :")
    assert connect(stack).assert_one_healthy_cluster(*names(3, 4, 6)) == cluster_id

    declare({6: {}, 7: {}})
    outcome = stack.up()
    assert "etcd-5: its cluster has removed it; this machine is free for etcd-7" in outcome.text
    assert connect(stack).assert_one_healthy_cluster(*names(3, 4, 6, 7)) == cluster_id
    assert shell(nodes, FIRST + 4, "ls -d /data/etcd/member.removed-*")
    assert stack.up().changed == {}
