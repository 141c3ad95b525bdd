"""Machines that come back with other data than their cluster has now."""

from __future__ import annotations

import re

import pytest

from dev.nodes.inspection import FIRST, readdress, shell
from dev.waiting import eventually
from tests.live.addresses import address, network
from tests.live.conftest import inventory
from tests.live.hosts import names, write_hosts
from tests.live.status import apply_edits, read_status
from tests.support.instructions.dependents import start_dependent

__all__ = ["network"]

LOST = {"etcd_lost": True}
ONE, TWO, THREE, FOUR = range(FIRST, FIRST + 4)


def unit(nodes, number, name="ActiveState"):
    return shell(nodes, number, f"systemctl show --value -p {name} etcd")


def keys(client):
    return client("get", "/", "--prefix", "--keys-only").split()


def test_members_that_missed_a_restore_are_fenced_and_rejoin(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    connect(stack)("put", "/before", "1")
    spared = [start_dependent(nodes, THREE)]
    notes = [(name, "dependent-unit") for name in names(3, 4)]
    # Two members keep their quorum behind a partition.
    for restored in (THREE, FOUR):
        nodes.cut(restored, ONE)
        nodes.cut(restored, TWO)
    restore = {"from": "etcd-3", "number": 1}
    write_hosts(stack, nodes, {1: LOST, 2: LOST, 3: {}, 4: {}}, etcd_restore=restore)
    assert f"YOU MUST FENCE etcd-1 ({nodes.address(0)})" in stack.preview().text
    stack.kill_up_when("restore-switch created")
    interrupted = read_status(stack)
    assert ("", "restore-unfinished") in interrupted.findings, interrupted.cluster
    assert interrupted.cluster["edits"] == []
    stack.up()
    connect(stack)("put", "/restored", "1")
    restored_id = connect(stack).assert_one_healthy_cluster(*names(3, 4))

    # A peer that does not answer keeps no member from starting.
    shell(nodes, ONE, "timeout 60 systemctl restart etcd")
    split = read_status(stack)
    assert (split.exit, split.findings) == (1, {("", "two-clusters"), notes[0]})
    assert split.cluster["verdict"].startswith("TWO CLUSTERS")

    spared += [start_dependent(nodes, number) for number in (ONE, FOUR)]
    nodes.kill(TWO)
    nodes.heal(THREE)
    nodes.heal(FOUR)
    eventually("the running member stops", lambda: unit(nodes, ONE) in {"inactive", "failed"})
    nodes.start(TWO)
    eventually("it is fenced", lambda: "fenced " in shell(nodes, TWO, "etcd-node status || :"))
    assert unit(nodes, TWO, "ExecMainStartTimestampMonotonic") == "0"
    assert read_status(stack).findings == {*notes}

    stack.write(inventory(nodes, 3))
    refused = stack.up(check=False)
    assert refused.status != 0
    for seq in (1, 2):
        assert f"{nodes.address(seq - 1)}: {{ etcd_seq: {seq}, etcd_rejoin: 1 }}" in refused.text
    write_hosts(stack, nodes, {1: {"etcd_rejoin": 1}, 2: {"etcd_rejoin": 1}, 3: {}})
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == restored_id
    assert keys(connect(stack)) == ["/before", "/restored"]
    assert [kept_running() for kept_running in spared] == [True] * 3
    assert shell(nodes, ONE, "ls /data/etcd/member.before-rejoin-*/snap/db")
    assert read_status(stack).findings == set()


@pytest.mark.slow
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


@pytest.mark.slow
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
