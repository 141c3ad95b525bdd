"""What a release has created is continued by the working tree."""

import json

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, shell, traces
from etcd_component.cli.commands.outputs import from_state
from etcd_component.state.values import reveal
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names, write_hosts
from tests.live.release import CLIENTS, SETTINGS, identity, record


@pytest.mark.slow
def test_cluster_of_release_0_2_is_continued_shrunk_restored_and_destroyed(
    nodes, project, connect, etcdctl, tmp_path
):
    stack = project.stack(inventory(nodes, 3, etcd_safeguard=True, **SETTINGS))
    stack.environment |= REAL_EXPORT
    old = with_release(stack, "0.2")
    old.up()
    old.client("pg-main", tmp_path / "pg")
    patroni = EtcdctlClient(stack.shell_variables(f". {tmp_path}/pg/etcdctl.env"), etcdctl)
    patroni("put", "/pg/main/before", "1")
    backup = back_up(nodes)
    patroni("put", "/pg/main/after", "1")
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    before, outputs = identity(nodes, stack), stack.state().outputs.keys()
    record(old, "0.2")

    exported = stack.pulumi("stack", "export", "--show-secrets", keep=False).text
    assert reveal(from_state(json.loads(exported))) == stack.state().outputs
    assert stack.status().status == 0
    assert not {"delete", "replace"} & stack.save_plan().changed.keys()
    stack.up()

    assert identity(nodes, stack) == before
    assert stack.state().outputs.keys() >= outputs
    assert stack.up().changed == {}
    assert "No changes to members" in stack.preview().text
    assert stack.status().status == 0
    assert stack.destroy(check=False).status != 0

    stack.edit(etcd_safeguard=False)
    stack.up()
    assert identity(nodes, stack) == before
    write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_safeguard=False, **SETTINGS)
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2)) == cluster_id
    assert traces(nodes, FIRST + 2) == []

    stack.edit(etcd_restore={"from": backup, "number": 1})
    stack.up()
    assert keys(connect(stack)) == ["/pg/main/before"]
    assert patroni("get", "/pg/main/before", "--print-value-only") == "1"

    stack.destroy()
    assert traces(nodes, FIRST) == traces(nodes, FIRST + 1) == []


@pytest.mark.slow
def test_cluster_of_release_0_3_is_continued_shrunk_restored_and_destroyed(
    nodes, project, connect, etcdctl, tmp_path
):
    settings = SETTINGS | {"etcd_defrag": True}
    stack = project.stack(inventory(nodes, 3, etcd_safeguard=True, **settings))
    stack.environment |= REAL_EXPORT
    old = with_release(stack, "0.3")
    old.up()
    old.client("pg-main", tmp_path / "pg")
    patroni = EtcdctlClient(stack.shell_variables(f". {tmp_path}/pg/etcdctl.env"), etcdctl)
    patroni("put", "/pg/main/before", "1")
    backup = back_up(nodes)
    patroni("put", "/pg/main/after", "1")
    shell(nodes, FIRST, "systemctl start etcd_defrag.service")
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    before, outputs = identity(nodes, stack), stack.state().outputs.keys()
    record(old, "0.3")

    stack.action("status")
    plan = stack.save_plan()
    assert not {"delete", "replace"} & plan.changed.keys(), plan.text
    stack.up()

    assert identity(nodes, stack) == before
    assert stack.state().outputs.keys() >= outputs
    assert stack.up().changed == {}
    shell(nodes, FIRST, "systemctl start etcd_defrag.service")
    stack.action("status")
    assert stack.destroy(check=False).status != 0
    leave = nodes.exec(FIRST, "etcd-node", "leave", "--name", "etcd-1", "--yes", check=False)
    assert "safeguard" in leave.stderr

    stack.edit(etcd_safeguard=False)
    stack.up()
    write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_safeguard=False, **settings)
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2)) == cluster_id
    assert processes(nodes, 2) == before[0][:2]
    assert traces(nodes, FIRST + 2) == []

    stack.edit(etcd_restore={"from": backup, "number": 1})
    stack.up()
    assert keys(connect(stack)) == ["/pg/main/before"]
    assert patroni("get", "/pg/main/before", "--print-value-only") == "1"

    stack.destroy()
    assert traces(nodes, FIRST) == traces(nodes, FIRST + 1) == []


@pytest.mark.slow
def test_first_update_after_release_0_2_deletes_with_its_command_lines(nodes, project, connect):
    stack = project.stack(inventory(nodes, 2, **SETTINGS))
    with_release(stack, "0.2").up()
    assert stack.action("defrag").count(": defragmented in") == 2

    write_hosts(stack, nodes, {1: {}}, etcd_clients={"pg-main": CLIENTS["pg-main"]})
    stack.up()

    connect(stack).assert_one_healthy_cluster("etcd-1")
    assert connect(stack)("user", "list").split() == ["pg-main", "root"]
    assert [trace for trace in traces(nodes, FIRST) if "_backup" in trace] == []
    # The agent of 0.2 leaves the lock of its backups until the next boot.
    assert set(traces(nodes, FIRST + 1)) <= {"/run/etcd-node"}
