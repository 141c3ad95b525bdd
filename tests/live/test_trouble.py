"""Nodes that are down, reboot, lose power, or fail the preflight."""

from __future__ import annotations

import re

import pytest

from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, journal, processes, shell
from dev.waiting import eventually
from tests.live.conftest import Connect, inventory

pytestmark = pytest.mark.slow

NAMES = ("etcd-1", "etcd-2", "etcd-3")


def wait_until_healthy(connect: Connect, stack: Stack, *names: str) -> int:
    """Wait until the cluster has recovered by itself; return its ID."""
    return eventually(
        "one healthy cluster",
        lambda: connect(stack).assert_one_healthy_cluster(*names),
        90,
        tolerate=(AssertionError, ValueError),
        pause=0.5,
    )


def test_first_up_names_a_dead_node_and_the_next_up_completes(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack(inventory(nodes, 2))
    nodes.kill(FIRST + 1)

    failed = stack.up(check=False, seconds=240)
    assert failed.status != 0
    assert nodes.address(1) in failed.text
    assert "etcd-2" in failed.text
    assert "Traceback" not in failed.text
    print("\n".join(line for line in failed.text.splitlines() if "error" in line.lower()))

    nodes.start(FIRST + 1)
    stack.recover()
    stack.up()
    connect(stack).assert_one_healthy_cluster(*NAMES[:2])
    assert stack.up().changed == {}


def test_cluster_recovers_by_itself_from_a_reboot_and_a_power_failure_of_all_nodes(
    three: Stack, lab: Lab, connect: Connect
) -> None:
    cluster_id = connect(three).assert_one_healthy_cluster(*NAMES)
    lab.reboot(FIRST)
    assert wait_until_healthy(connect, three, *NAMES) == cluster_id

    connect(three)("put", "before", "the cut")
    for number in range(FIRST, FIRST + 3):
        lab.kill(number)
    lab.up(5)
    assert wait_until_healthy(connect, three, *NAMES) == cluster_id
    assert connect(three)("get", "before", "--print-value-only") == "the cut"
    before = processes(lab, 3)
    assert three.up().changed == {}
    assert processes(lab, 3) == before


def test_member_without_data_never_bootstraps_a_second_cluster(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 1))
    cluster_id = connect(stack).assert_one_healthy_cluster("etcd-1")
    shell(nodes, FIRST, "systemctl stop etcd && rm -rf /data/etcd")
    stack.edit(etcd_heartbeat_interval=110)

    refused = stack.up(check=False)

    assert refused.status != 0
    ids = set(re.findall(r'"cluster-id": ?"([0-9a-f]+)"', journal(nodes, FIRST)))
    assert ids == {f"{cluster_id:x}"}
    assert not shell(nodes, FIRST, "ls /data/etcd/member/wal 2>/dev/null || :")


def test_up_with_a_dead_node_fails_in_time_and_restarts_no_other_member(
    three: Stack, lab: Lab, connect: Connect
) -> None:
    config = three.config
    before = processes(lab, 2)
    lab.kill(FIRST + 2)
    three.edit(etcd_heartbeat_interval=130)
    failed = three.up(check=False, seconds=240)
    lab.start(FIRST + 2)
    assert failed.status != 0
    assert lab.address(2) in failed.text
    assert processes(lab, 2) == before
    three.write(config)
    three.recover()
    three.up()
    wait_until_healthy(connect, three, *NAMES)
    assert processes(lab, 2) == before
