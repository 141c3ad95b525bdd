"""The life of one cluster, from its creation to its end. `make test` runs this on lab nodes."""

import re

from dev.clients.etcdctl import EtcdctlClient
from dev.nodes.inspection import FIRST, processes, traces
from tests.live.conftest import inventory
from tests.live.hosts import names
from tests.live.runs import destroy_once_allowed

CLIENTS = {"app": {"kind": "generic", "prefix": "/app/", "permission": "readwrite"}}
QUOTA = 64 * 2**20


def changes_without_an_edit(stack):
    before = stack.state()
    assert stack.up().changed == {}
    return stack.state().changes_since(before)


def test_cluster_is_created_used_changed_grown_restored_and_destroyed(
    nodes, project, connect, etcdctl, tmp_path
):
    variables = {"etcd_clients": CLIENTS, "etcd_backup": True, "etcd_rm_pkg": True}
    stack = project.stack(inventory(nodes, 3, **variables))
    log = project.new_file("log")  # The closing search for secrets covers this file.
    stack.environment["ETCD_CLUSTER_LOG"] = str(log)
    assert "Cluster etcd: a new cluster" in stack.save_plan().text
    assert "etcd-1, etcd-2 and etcd-3 formed a new cluster." in stack.up().text
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert changes_without_an_edit(stack) == {}

    # A client gets its files, and access to its prefix only.
    stack.client("app", tmp_path / "app")
    app = EtcdctlClient(stack.shell_variables(f". {tmp_path}/app/etcdctl.env"), etcdctl)
    app("put", "/app/key", "in the backup")
    assert "permission denied" in app.run("put", "/other", "1").stderr

    # A setting reaches every member, and a second client is added.
    variables["etcd_quota"] = QUOTA
    variables["etcd_clients"] = CLIENTS | {"pg": {"kind": "patroni", "prefix": "/pg/"}}
    stack.write(inventory(nodes, 3, **variables))
    stack.save_plan()
    assert re.match(
        "(?s)(?=.*took over as leader).*Done in cluster etcd: .* restarted", stack.up().text
    )
    assert [status["dbSizeQuota"] for status in connect(stack).statuses()] == [QUOTA] * 3
    assert "pg" in connect(stack)("user", "list").split()

    # Two members join, and the others keep running.
    running = processes(nodes, 3)
    stack.write(inventory(nodes, 5, **variables))
    stack.save_plan()
    assert "Done in cluster etcd: etcd-4 and etcd-5 joined." in stack.up().text
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4, 5)) == cluster_id
    assert processes(nodes, 3) == running
    assert changes_without_an_edit(stack) == {}

    # A restore undoes a write, and the client's files stay valid.
    backup = re.findall(r"(\S+) is stored in local", stack.action("backup"))[0]
    app("put", "/app/key", "after the backup")
    stack.edit(etcd_restore={"from": backup, "number": 1})
    assert re.search(f"etcd: restored {backup} .* kept the former data .* joined", stack.up().text)
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3, 4, 5))
    assert app("get", "/app/key", "--print-value-only") == "in the backup"
    status = stack.status()
    assert status.status == 0, status.text
    # The steps of the restore are frozen now, so that it never runs again.
    changed = changes_without_an_edit(stack)
    assert [name for name in changed if not re.search("-restore-|-backup-replaced", name)] == []

    for logged in ("etcd-4-member: ", "(etcd-node backup): exit status 0", ": HTTP 200 after"):
        assert logged in log.read_text()

    destroy_once_allowed(stack)
    for number in range(FIRST, FIRST + 5):
        assert traces(nodes, number) == []
