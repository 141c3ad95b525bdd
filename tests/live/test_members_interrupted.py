"""Scaling that is interrupted by kills, reboots and network failures, and then repeated."""

from __future__ import annotations

import pytest

from dev.clients.writer import LIGHT, Writer
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow


def test_next_up_finishes_killed_scaling_without_lost_writes(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    access = connect(stack).access()
    with Writer(access, LIGHT) as writer:
        stack.write(inventory(nodes, 5))
        stack.kill_up_when("etcd-5-config created")
        stack.kill_up_when(": added as a learner")
        stack.kill_up_when(": joined the cluster; runs, voter")
        stack.up()
        assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4, 5)) == cluster_id

        write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}})
        stack.kill_up_when("-member deleting")
        stack.kill_up_when(": removed from the cluster")
        stack.up()
    assert not writer.lost()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert stack.up().changed == {}


def test_next_up_finishes_the_join_of_a_rebooted_or_isolated_member(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))

    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}, 4: {}})
    with stack.started("up", "--yes", "--skip-preview") as run:
        assert run.read_until(lambda text: "etcd-4: added as a learner" in text), run.text
        nodes.reboot(FIRST + 3)
        run.kill()
    stack.recover()
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4)) == cluster_id

    stack.write(inventory(nodes, 5))
    with stack.started("up", "--yes", "--skip-preview") as run:
        assert run.read_until(lambda text: "etcd-5: added as a learner" in text), run.text
        nodes.cut(FIRST + 4, peers=True)
        run.kill()
    stack.recover()
    # An agent that the killed run left behind must not finish the join.
    shell(nodes, FIRST + 4, "for id in $(pgrep -f 'etcd-node [j]oin'); do kill -9 $id; done")
    nodes.heal(FIRST + 4)
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4, 5)) == cluster_id
    assert stack.up().changed == {}

    lose_two_of_five(nodes, stack, connect, cluster_id)


def lose_two_of_five(nodes: Lab, stack: Stack, connect: Connect, cluster_id: int) -> None:
    """Both are removed, but none that answers."""
    nodes.kill(FIRST)
    lost: dict[str, object] = {"etcd_lost": True}
    write_hosts(stack, nodes, {1: lost, 2: {}, 3: {}, 4: {}, 5: lost})
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "etcd-5 answers" in refused.text
    assert "so it is not lost" in refused.text
    nodes.kill(FIRST + 4)
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(2, 3, 4)) == cluster_id
    write_hosts(stack, nodes, {2: {}, 3: {}, 4: {}})
    assert "dial" not in stack.up().text.lower()
