"""A stack of release 0.4 with zones, clients by certificate and backups is continued."""

import json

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

pytestmark = pytest.mark.feature("release-0.4")


HOSTS = {1: {"etcd_zone": "a"}, 2: {"etcd_zone": "b"}, 3: {"etcd_zone": "c"}}
KEPT = {"pg-main": CLIENTS["pg-main"], "tool": TOOL}
VARIABLES = SETTINGS | {
    "etcd_defrag": True,
    "etcd_leader_zone": "b",
    "etcd_cert_logins": True,
    "etcd_clients": KEPT | {"leaked": TOOL},
}


def upgrade(nodes, stack):
    before, outputs = identity(nodes, stack), stack.state().outputs.keys()
    # Until the first update, today's commands meet the agent of the release.
    (report,) = json.loads(stack.status("--json").text)["clusters"]
    assert [zone["may_fail"] for zone in report["zones"]] == [True] * 3
    stack.action("status")
    assert stack.action("defrag").count(": defragmented in") == 3

    plan = stack.save_plan()
    assert not {"delete", "replace"} & plan.changed.keys(), plan.text
    stack.up()

    assert identity(nodes, stack) == before
    assert stack.state().outputs.keys() >= outputs
    assert stack.preview().changed == {}
    shell(nodes, FIRST, "systemctl start etcd_defrag.service")
    stack.action("status")
    leave = nodes.exec(FIRST, "etcd-node", "leave", "--name", "etcd-1", "--yes", check=False)
    assert "safeguard" in leave.stderr


@pytest.mark.slow
def test_cluster_is_continued_shrunk_restored_and_destroyed(nodes, project, connect, client_of):
    stack = project.stack(inventory(nodes, 3))
    stack.environment |= REAL_EXPORT
    write_hosts(stack, nodes, HOSTS, etcd_safeguard=True, **VARIABLES)
    old = with_release(stack, "0.4")
    old.up()
    patroni, tool, leaked = (client_of(old, name) for name in ("pg-main", "tool", "leaked"))
    patroni("put", "/pg/main/before", "1")
    leaked("put", "/tool/before", "1")
    backup = back_up(nodes)
    shell(nodes, FIRST, "systemctl start etcd_defrag.service")
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    running = processes(nodes, 2)
    record(old, "0.4")

    upgrade(nodes, stack)
    assert connect(stack).leader() == "etcd-2"
    tool("put", "/tool/after", "1")

    clients = KEPT | {"leaked": TOOL | {"cert_generation": 2, "revoked": [1]}}
    stack.edit(etcd_safeguard=False, etcd_clients=clients)
    stack.up()
    write_hosts(stack, nodes, {1: HOSTS[1], 2: HOSTS[2]}, **VARIABLES | {"etcd_clients": clients})
    stack.up()
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2)) == cluster_id
    assert processes(nodes, 2) == running
    assert traces(nodes, FIRST + 2) == []

    stack.edit(etcd_restore={"from": backup, "number": 1}, etcd_safeguard=False)
    stack.up()
    assert keys(connect(stack)) == ["/pg/main/before", "/tool/before"]
    assert connect(stack).leader() == "etcd-2"
    assert patroni("get", "/pg/main/before", "--print-value-only") == "1"
    assert tool("get", "/tool/before", "--print-value-only") == "1"
    assert_cannot_connect(leaked)

    stack.destroy()
    assert traces(nodes, FIRST) == traces(nodes, FIRST + 1) == []
