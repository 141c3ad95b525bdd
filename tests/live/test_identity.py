"""`pulumi up` never changes or removes an instance other than the intended one."""

from __future__ import annotations

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow


def words(outcome):
    return " ".join(outcome.text.split())


def test_older_state_neither_changes_nor_removes_newer_members(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    older = project.home / "older.json"
    stack.pulumi("stack", "export", "--file", str(older))
    write_hosts(stack, nodes, {1: {}, 2: {}})
    stack.up()
    write_hosts(stack, nodes, {1: {}, 2: {}, 5: {}}, on_node={5: 3})
    stack.up()
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 5))
    before = processes(nodes, 3)

    stack.pulumi("stack", "import", "--file", str(older))
    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}}, etcd_heartbeat_interval=200)
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "this machine holds etcd-5 of cluster etcd, not etcd-3" in refused.text
    assert processes(nodes, 3)[2] == before[2]

    assert "that machine holds etcd-5, so the state is older" in words(stack.status())

    write_hosts(stack, nodes, {1: {}, 2: {}, 7: {}}, on_node={7: 3})
    assert "this machine is etcd-5, a member" in words(stack.preview(check=False))
    write_hosts(stack, nodes, {1: {}, 2: {}, 5: {}}, on_node={5: 3})
    text = words(stack.up())
    assert "its machine holds etcd-5, which stays there with its data" in text
    assert "etcd-3 leaves" not in text
    assert processes(nodes, 3)[2] == before[2]
    assert stack.status().status == 0
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 5)) == cluster_id
    assert stack.up().changed == {}


RETAINING = """
import os, pulumi, etcd_component
from etcd_component.resources.components.stack_settings import stack_setting

(model,) = etcd_component.load(stack_setting, os.environ).clusters
etcd_component.EtcdCluster("etcd", model, pulumi.ResourceOptions(retain_on_delete=True))
"""


def test_retained_member_stays_until_the_advice_is_followed(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    client, program = connect(stack), project.program / "__main__.py"
    usual = program.read_text()
    program.write_text(RETAINING)
    try:
        write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}}, etcd_users={"bob": {"roles": ["root"]}})
        stack.up()
        assert "they keep running with their data" in stack.action("removal")
        write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_users={})
        text = words(stack.up())
    finally:
        program.write_text(usual)
    assert "it STAYS IN cluster etcd" in text
    assert "cluster etcd: etcd-user-bob is removed from the state only" in text
    client.assert_one_healthy_cluster(*names(1, 2, 3))
    assert "bob" in client("user", "list")
    assert f"declare {nodes.address(2)} with etcd_seq: 3" in words(stack.status())

    write_hosts(stack, nodes, {1: {}, 2: {}, 3: {}})
    stack.up()
    write_hosts(stack, nodes, {1: {}, 2: {}})
    assert "leaves cluster etcd; its data" in words(stack.up())
    connect(stack).assert_one_healthy_cluster(*names(1, 2))


def test_repair_after_a_reinstallation_reuses_the_data_directory(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    connect(stack)("put", "kept", "yes")
    for number in (FIRST + 1, FIRST + 2):
        shell(
            nodes,
            number,
            "systemctl disable -q etcd; systemctl kill -s KILL etcd; systemctl stop etcd;"
            " rm -rf /etc/etcd /opt/etcd /etc/systemd/system/etcd* /usr/local/sbin/etcd*"
            " /run/etcd-node; userdel etcd; systemctl daemon-reload",
        )
    repair: dict[str, object] = {"etcd_repair": 1}
    write_hosts(stack, nodes, {1: {}, 2: repair, 3: repair})
    outcome = stack.up()
    assert outcome.text.count("found its own data in /data/etcd") == 2
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
