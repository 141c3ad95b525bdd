"""`pulumi up` is killed at any point and run again: it creates one healthy cluster, never two."""

from __future__ import annotations

import re

import pytest

from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, journal, shell
from tests.live.conftest import Connect, inventory
from tests.live.steps.interrupted import CREATED

pytestmark = pytest.mark.slow

CLUSTER_ID = re.compile(r'"cluster-id": ?"([0-9a-f]+)"')


def kill_up_after(stack: Stack, count: int) -> bool:
    """Kill `pulumi up` when it has created so many resources; False if it ended before."""
    with stack.started("up", "--yes", "--skip-preview") as run:
        in_time = run.read_until(lambda text: len(CREATED.findall(text)) >= count)
        run.kill()
    stack.project.new_file("killed").write_text(run.text)
    return in_time


def known_cluster_ids(lab: Lab, count: int) -> set[str]:
    """IDs of all clusters in which the first nodes have ever been members."""
    logs = [journal(lab, FIRST + position) for position in range(count)]
    return set(CLUSTER_ID.findall("\n".join(logs)))


def test_up_creates_one_member_after_kills_at_each_resource(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack(inventory(nodes, 1))
    kills = 0
    # A kill can lose the newest resources from the state, so later kills wait for more of them.
    while kill_up_after(stack, 1 + kills // 12):
        kills += 1
        stack.recover()
        assert kills < 60
    stack.recover()
    stack.up()
    assert kills >= 10
    cluster_id = connect(stack).assert_one_healthy_cluster("etcd-1")
    assert known_cluster_ids(nodes, 1) <= {f"{cluster_id:x}"}
    assert stack.up().changed == {}


@pytest.mark.parametrize("count", [16, 23, 31])
def test_up_after_a_kill_completes_the_same_cluster_of_three(
    count: int, nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack(inventory(nodes, 3))
    assert kill_up_after(stack, count)
    before = known_cluster_ids(nodes, 3)
    stack.recover()
    stack.up()
    cluster_id = connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")
    assert len(before) <= 1
    assert known_cluster_ids(nodes, 3) == {f"{cluster_id:x}"}


def test_next_up_finishes_a_killed_rollout(three: Stack, lab: Lab, connect: Connect) -> None:
    cluster_id = connect(three).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")
    three.edit(etcd_snapshot_count=20000)
    three.kill_up_when(" etcd-1-rollout updated ")
    three.up()
    for number in range(FIRST, FIRST + 3):
        status = shell(lab, number, "etcd-node status")
        assert "are what the running process was started with" in status
        assert "snapshot-count: 20000" in shell(lab, number, "cat /etc/etcd/etcd/etcd.yaml")
    assert connect(three).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3") == cluster_id
    assert three.up().changed == {}
