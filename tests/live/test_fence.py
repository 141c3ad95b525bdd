"""Machines that come back with other data than their cluster has now."""

from __future__ import annotations

import re

import pytest

from dev.nodes.inspection import readdress, shell
from dev.waiting import eventually
from tests.live.addresses import address, network
from tests.live.conftest import inventory
from tests.live.data import keys
from tests.live.hosts import write_hosts
from tests.live.status import apply_edits, read_status
from tests.live.steps.fence import FOUR, LOST, ONE, THREE, TWO, unit

__all__ = ["network"]

pytestmark = pytest.mark.slow


def test_lost_machines_are_fenced_after_the_survivor_has_moved_or_gone(network, project, connect):
    nodes = network

    def await_fence(number, by):
        status = lambda: shell(nodes, number, "etcd-node status || :")  # noqa: E731
        eventually("it is fenced", lambda: f"{by} serves the new data" in status())
        eventually("it stops", lambda: unit(nodes, number) in {"inactive", "failed"})

    stack = project.running(inventory(nodes, 3))
    nodes.kill(ONE)
    nodes.kill(TWO)
    restore = {"from": "etcd-3", "number": 1}
    write_hosts(stack, nodes, {1: LOST, 2: LOST, 3: {}}, etcd_restore=restore)
    stack.up()
    assert stack.preview().changed == {}

    readdress(nodes, {THREE: 112})
    hosts = {address(nodes, 112): {"etcd_seq": 3}}
    stack.write({"inventory": {"etcd": {"hosts": hosts, "vars": {"etcd_cluster": "etcd"}}}})
    assert "After the move of etcd-3" in stack.preview().text
    stack.up()
    nodes.start(ONE)
    nodes.start(TWO)
    for number in (ONE, TWO):
        await_fence(number, address(nodes, 112))

    # The successor has never seen the lost machines, and they return as if for the first time.
    write_hosts(stack, nodes, {4: {}})
    assert "After the removal of etcd-3" in stack.up().text
    for number in (ONE, TWO):
        nodes.cut(FOUR, number)
        shell(nodes, number, "rm /etc/etcd/etcd/fenced; systemctl start --no-block etcd")
    eventually("the status sees them", lambda: ("", "two-clusters") in read_status(stack).findings)
    nodes.heal(FOUR)
    for number in (ONE, TWO):
        await_fence(number, nodes.address(3))
    connect(stack).assert_one_healthy_cluster("etcd-4")

    urns = stack.pulumi("stack", "--show-urns").text
    (urn,) = re.findall(rf"urn:.*{nodes.address(0)} missed a restore.*", urns)
    stack.pulumi("state", "delete", "--yes", urn)
    stack.up()
    remembered = shell(nodes, FOUR, "cat /etc/etcd/etcd/left-behind")
    assert remembered == f"etcd-2=https://{nodes.address(1)}:2380"
    assert f"{nodes.address(1)} missed a restore" in stack.destroy().text


def test_member_with_writes_that_the_others_lost_is_named_and_rejoins(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    shell(nodes, ONE, "systemctl stop etcd; cp -a /data/etcd/member /data/older")
    shell(nodes, ONE, "systemctl start etcd")
    shell(nodes, TWO, "systemctl stop etcd")
    client = connect(stack)
    for number in range(30):
        client("put", f"/acknowledged/{number}", "1")
    shell(nodes, THREE, "systemctl kill -s KILL etcd; systemctl stop etcd")
    shell(nodes, ONE, "systemctl kill -s KILL etcd; systemctl stop etcd")
    shell(nodes, ONE, "rm -r /data/etcd/member; mv /data/older /data/etcd/member")
    shell(nodes, ONE, "systemctl start --no-block etcd")
    shell(nodes, TWO, "systemctl start etcd")
    # The Raft index of the others passes that of the third, but their revision does not.
    for _ in range(50):
        client("role", "list")
    shell(nodes, THREE, "systemctl start --no-block etcd")

    eventually("it knows", lambda: "ONLY COPY" in shell(nodes, THREE, "etcd-node status || :"))
    report = read_status(stack)
    assert ("etcd-3", "writes-only-here") in report.findings, report.cluster
    assert report.cluster["edits"] == [f"{nodes.address(2)}: {{ etcd_seq: 3, etcd_rejoin: 1 }}"]
    apply_edits(stack, report)
    assert "THE ONLY COPY" in stack.up().text
    assert read_status(stack).findings == set()
    assert keys(connect(stack)) == []
    assert shell(nodes, THREE, "grep -rl /acknowledged/29 /data/etcd/member.before-rejoin-*")
