"""A stack of release 0.5, which has hooks and a removed client in its state, is continued."""

import pytest

from dev.driver.quick import REAL_EXPORT
from dev.driver.release import with_release
from dev.nodes.inspection import FIRST, processes, shell, traces
from tests.live.cert_logins import TOOL, assert_cannot_connect, client_of
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names, write_hosts
from tests.live.release import CLIENTS, SETTINGS, identity, record

__all__ = ["client_of"]

pytestmark = pytest.mark.feature("release-0.5")


KEPT = {"pg-main": CLIENTS["pg-main"], "tool": TOOL}
VARIABLES = SETTINGS | {"etcd_defrag": True, "etcd_cert_logins": True, "etcd_clients": KEPT}


@pytest.mark.slow
def test_cluster_is_continued_shrunk_restored_and_destroyed(nodes, project, connect, client_of):
    stack = project.stack(inventory(nodes, 3, etcd_safeguard=True, **VARIABLES))
    stack.environment |= REAL_EXPORT
    stack.edit(etcd_clients=KEPT | {"removed": TOOL})
    old = with_release(stack, "0.5")
    old.up()
    patroni, tool, removed = (client_of(old, name) for name in ("pg-main", "tool", "removed"))
    patroni("put", "/pg/main/before", "1")
    removed("put", "/tool/before", "1")
    backup = back_up(nodes)
    stack.edit(etcd_clients=KEPT)
    old.up()
    shell(nodes, FIRST, "systemctl start etcd_defrag.service")
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    before, outputs = identity(nodes, stack), stack.state().outputs.keys()
    record(old, "0.5")

    # Until the first update, today's commands meet the agent of the release.
    stack.action("status")
    stack.action("backup")
    plan = stack.save_plan()
    assert not {"delete", "replace"} & plan.changed.keys(), plan.text
    stack.up()

    assert identity(nodes, stack) == before
    assert stack.state().outputs.keys() >= outputs
    assert stack.preview().changed == {}
    stack.action("status")
    tool("put", "/tool/after", "1")

    stack.edit(etcd_safeguard=False)
    stack.up()
    write_hosts(stack, nodes, {1: {}, 2: {}}, etcd_safeguard=False, **VARIABLES)
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2)) == cluster_id
    assert processes(nodes, 2) == before[0][:2]
    assert traces(nodes, FIRST + 2) == []

    stack.edit(etcd_restore={"from": backup, "number": 1})
    stack.up()
    assert keys(connect(stack)) == ["/pg/main/before", "/tool/before"]
    assert patroni("get", "/pg/main/before", "--print-value-only") == "1"
    assert tool("get", "/tool/before", "--print-value-only") == "1"
    assert_cannot_connect(removed)

    stack.destroy()
    assert traces(nodes, FIRST) == traces(nodes, FIRST + 1) == []


@pytest.mark.slow
def test_first_update_deletes_with_the_command_lines_and_hooks_of_the_release(
    nodes, project, connect
):
    stack = project.stack(inventory(nodes, 2, etcd_pigsty_paths=True, **SETTINGS))
    with_release(stack, "0.5").up()

    write_hosts(stack, nodes, {1: {}}, etcd_clients={"pg-main": CLIENTS["pg-main"]})
    stack.up()

    connect(stack).assert_one_healthy_cluster("etcd-1")
    assert connect(stack)("user", "list").split() == ["pg-main", "root"]
    assert traces(nodes, FIRST + 1) == []
    assert stack.preview().changed == {}


@pytest.mark.slow
def test_first_update_restores_a_backup_of_the_release(nodes, project, connect):
    stack = project.stack(inventory(nodes, 3, **SETTINGS))
    with_release(stack, "0.5").up()
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    connect(stack)("put", "/after", "1")

    stack.edit(etcd_restore={"from": backup, "number": 1})
    stack.up()

    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert keys(connect(stack)) == ["/before"]
