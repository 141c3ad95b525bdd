"""Nodes that are lost, lose their disk, or are unreachable for a while."""

from __future__ import annotations

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow


def test_up_names_an_unreachable_node_and_the_next_up_finishes(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    before = processes(nodes, 2)
    nodes.kill(FIRST + 2)
    stack.edit(etcd_snapshot_count=20000)
    failed = stack.up(check=False, seconds=100)
    assert failed.status != 0
    assert nodes.address(2) in failed.text
    # The others have the new files, but none was restarted while the third was down.
    assert "snapshot-count: 20000" in shell(nodes, FIRST, "cat /etc/etcd/etcd/etcd.yaml")
    assert processes(nodes, 2) == before

    nodes.start(FIRST + 2)
    nodes.cut(FIRST + 2)
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}, 4: {}}, etcd_snapshot_count=20000)
    failed = stack.up(check=False, seconds=240)
    assert failed.status != 0
    assert nodes.address(2) in failed.text
    assert processes(nodes, 2) == before
    nodes.heal(FIRST + 2)
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4)) == cluster_id
    for number in range(FIRST, FIRST + 4):
        assert "snapshot-count: 20000" in shell(nodes, number, "cat /etc/etcd/etcd/etcd.yaml")
        assert "are what the running process was started with" in shell(
            nodes, number, "etcd-node status"
        )


def test_lost_members_are_not_removed_without_quorum(nodes: Lab, project: Project) -> None:
    stack = project.running(inventory(nodes, 3))
    nodes.kill(FIRST + 1)
    nodes.kill(FIRST + 2)
    write_hosts(stack, nodes, {1: {}, 2: {"etcd_lost": True}, 3: {"etcd_lost": True}})
    refused = stack.up(check=False)
    assert refused.status != 0
    assert (
        "Check the quorum" in refused.text
        or "voters must be healthy, but only 1 are" in refused.text
    )


def test_lost_learner_makes_room_for_a_new_member_in_the_same_update(nodes, project, connect):
    stack, voters = project.running(inventory(nodes, 3)), {1: {}, 2: {}, 3: {}}
    before = processes(nodes, 3)
    write_hosts(stack, nodes, voters | {4: {"etcd_learner": True}})
    stack.up()
    nodes.kill(FIRST + 3)

    write_hosts(stack, nodes, voters | {4: {"etcd_learner": True, "etcd_lost": True}, 5: {}})
    assert "etcd-4: the lost member was removed from the cluster" in stack.up().text
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 5))
    assert processes(nodes, 3) == before
