"""Adding, removing, replacing and promoting members: each is one edit and one `pulumi up`."""

from __future__ import annotations

import pytest

from dev.clients.writer import LIGHT, Writer
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, process, processes, traces
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow


def appear_in_order(text: str, *parts: str) -> bool:
    """Whether the text contains these parts in this order."""
    positions = [text.find(part) for part in parts]
    return -1 not in positions and positions == sorted(positions)


def test_scaling_from_three_to_five_and_back_loses_no_write(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    before = processes(nodes, 3)

    # The order of hosts in the inventory does not matter.
    write_hosts(stack, nodes, {5: {}, 2: {}, 4: {}, 1: {}, 3: {}})
    with Writer(connect(stack).access(), LIGHT) as writer:
        stack.up()
    assert not writer.lost()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4, 5)) == cluster_id
    assert processes(nodes, 3) == before

    # Two founders leave, and one of them is the leader.
    client = connect(stack)
    client("move-leader", f"{client.members()['etcd-1']['ID']:x}")
    write_hosts(stack, nodes, {4: {}, 3: {}, 5: {}})
    with Writer(client.access(), LIGHT) as writer:
        outcome = stack.up()
    assert "etcd-1: handed the leadership over" in outcome.text
    assert not writer.lost()
    assert connect(stack).assert_one_healthy_cluster(*names(3, 4, 5)) == cluster_id
    assert process(nodes, FIRST + 2) == before[2]
    for number in (FIRST, FIRST + 1):
        assert [trace for trace in traces(nodes, number) if trace != "/opt/etcd"] == []
    assert stack.up().changed == {}


def test_cluster_scales_from_one_to_five_and_back_to_one(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 1))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1))
    stack.write(inventory(nodes, 5))
    with Writer(connect(stack).access(), LIGHT) as writer:
        stack.up()
    assert not writer.lost()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4, 5)) == cluster_id

    # The only founder leaves too.
    write_hosts(stack, nodes, {4: {}})
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(4)) == cluster_id
    assert connect(stack)("get", "probe", "--print-value-only")

    write_hosts(stack, nodes, {4: {}, 2: {}, 1: {}})
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 4)) == cluster_id
    write_hosts(stack, nodes, {2: {}})
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(2)) == cluster_id


def assert_rejected(stack: Stack, *parts: str) -> None:
    """Both `preview` and `up` reject the edit with these texts, and without a traceback."""
    for outcome in (stack.preview(check=False), stack.up(check=False)):
        assert outcome.status != 0
        assert "Traceback" not in outcome.text
        for part in parts:
            assert part in outcome.text


def test_learner_can_be_promoted_and_member_replaced_but_not_moved(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}, 4: {"etcd_learner": True}})
    stack.up()
    assert connect(stack).members()["etcd-4"]["isLearner"]
    assert len(stack.output("endpoints")) == 3
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}, 4: {}})
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4)) == cluster_id
    before = processes(nodes, 4)

    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {"etcd_learner": True}, 4: {}})
    assert_rejected(stack, "etcd-3 is a voter, and etcd cannot demote a voter to a learner")
    # etcd-4 was created as a learner, so only its node knows that it is a voter now.
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}, 4: {"etcd_learner": True}})
    assert "etcd-4 is a voter, and etcd cannot demote" in stack.up(check=False).text
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}, 4: {"etcd_data": "/data/elsewhere"}})
    assert_rejected(stack, "etcd-4 has its data in /data/etcd, and etcd_data cannot move it")
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}, 4: {}}, on_node={4: 5})
    assert_rejected(
        stack, f"cannot be moved to {nodes.address(4)}", "a new etcd_seq in the same edit"
    )
    assert traces(nodes, FIRST + 4) == []
    assert processes(nodes, 4) == before

    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}, 5: {}})
    outcome = stack.up()
    assert appear_in_order(
        outcome.text, "etcd-5: joined the cluster", "etcd-4: removed from the cluster"
    )
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 5)) == cluster_id
    assert processes(nodes, 3) == before[:3]


def test_only_member_can_be_replaced_and_change_its_ports(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 1))
    cluster_id = connect(stack).assert_one_healthy_cluster("etcd-1")
    connect(stack)("put", "/kept", "yes")
    # The second replacement leaves no founder.
    for seq in (2, 3):
        write_hosts(stack, nodes, {seq: {}})
        stack.up()
        assert connect(stack).assert_one_healthy_cluster(f"etcd-{seq}") == cluster_id
    write_hosts(stack, nodes, {3: {}}, etcd_port=2479, etcd_peer_port=2480)
    stack.up()
    assert connect(stack)("get", "/kept", "--print-value-only").strip() == "yes"
    assert stack.up().changed == {}


def test_port_change_loses_no_write(nodes: Lab, project: Project, connect: Connect) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))

    # The repair inspects a member that still listens on its former ports.
    hosts = {1: {}, 2: {"etcd_repair": 1}, 3: {}}
    write_hosts(stack, nodes, hosts, etcd_port=2479, etcd_peer_port=2480)
    old = connect(stack).access()
    old.urls.extend(url.replace(":2379", ":2479") for url in list(old.urls))
    with Writer(old, LIGHT) as writer:
        stack.up()
    assert not writer.lost()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    for seq, (_, member) in enumerate(sorted(connect(stack).members().items())):
        address = nodes.address(seq)
        assert member["peerURLs"] == [f"https://{address}:2480"]
        assert member["clientURLs"] == [f"https://{address}:2479"]
    assert stack.up().changed == {}
