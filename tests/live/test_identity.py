"""`pulumi up` never changes or removes an instance other than the intended one."""

from __future__ import annotations

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names, write_hosts

pytestmark = [pytest.mark.feature("guards"), pytest.mark.slow]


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

    # In the old state the node belongs to etcd-3, so etcd-5 is a new number there. The suggested
    # fix works: remove the line, update, and add the new line.
    write_hosts(stack, nodes, {1: {}, 2: {}, 5: {}}, on_node={5: 3})
    refused = stack.up(check=False)
    assert "this machine is etcd-3, a member of cluster etcd, and not etcd-5" in refused.text
    write_hosts(stack, nodes, {1: {}, 2: {}})
    outcome = stack.up()
    assert "etcd-3 is not on this machine, which holds etcd-5 of cluster etcd" in outcome.text
    assert processes(nodes, 3)[2] == before[2]
    write_hosts(stack, nodes, {1: {}, 2: {}, 5: {}}, on_node={5: 3})
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 5)) == cluster_id
    assert stack.up().changed == {}


@pytest.mark.feature("lost-members")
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
