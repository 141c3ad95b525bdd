"""Nothing is lost by Pulumi's options, also if the program does not refuse them."""

import base64
import json
import re

import pytest

from dev.driver.quick import REAL_EXPORT
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import inventory
from tests.live.hosts import names, write_hosts
from tests.live.runs import assert_refused, destroy, up, without_review

__all__ = ["without_review"]


SETTINGS = {
    "etcd_backup": True,
    "etcd_safeguard": False,
    "etcd_clients": {"pg": {"kind": "patroni", "prefix": "/pg/"}},
}


@pytest.mark.usefixtures("without_review")
def test_engine_and_node_guard_the_data_until_its_final_snapshot(nodes, project, connect, tmp_path):
    def use(**options):
        stack.environment["OPTIONS"] = json.dumps(options)

    stack = project.stack(inventory(nodes, 1, **SETTINGS))
    stack.environment |= REAL_EXPORT
    use(protect=True)
    stack.up()
    before = processes(nodes, 1), stack.output("clients")
    replace = ("--replace", "**::etcd-*-node")

    assert_refused(up(stack, *replace), "marked for protection")
    stack.pulumi("state", "unprotect", "--all", "--yes")
    assert_refused(destroy(stack), "etcd-1 is protected by etcd_safeguard")
    use()
    assert "an unfinished destroy was taken back for etcd-1" in stack.up().text
    assert_refused(up(stack, *replace), "etcd-1 has not left its cluster")
    replaced = up(stack, "--replace", "**::etcd-user-pg", "--replace", "**::etcd-*password*")
    assert replaced.status == 0, replaced.text
    assert "pg" in connect(stack)("user", "list").split()

    use(parent=True)
    moved = up(stack, "--continue-on-error")
    assert_refused(moved, "etcd has another parent")
    use(parent=True, aliases=json.loads(re.search(r"aliases=(\[.*?\])", moved.text)[1]))
    assert stack.up().changed == {}
    assert (processes(nodes, 1), stack.output("clients")) == before

    connect(stack)("put", "/last", "write")
    assert "/var/backups/etcd/final" in stack.pulumi("destroy", "--preview-only").text
    file = re.search(r"final snapshot is (\S+-r\d+\.db)", stack.destroy().text)[1]
    snapshot = tmp_path / "final.db"
    snapshot.write_bytes(base64.b64decode(shell(nodes, FIRST, f"base64 -w0 {file}; rm {file}")))
    restore = {"from": str(snapshot), "number": 1}
    stack.write(inventory(nodes, 1, etcd_restore=restore, etcd_final_snapshot=False))
    stack.up()
    assert connect(stack)("get", "/last", "--print-value-only") == "write"
    stack.destroy()
    assert shell(nodes, FIRST, "ls /var/backups/etcd/final") == ""


@pytest.mark.slow
def test_partial_runs_remove_no_user_and_no_other_member(nodes, backed_up, connect):
    stack = backed_up
    stack.edit(**SETTINGS)
    stack.up()
    client, clients = connect(stack), stack.output("clients")
    access = client("user", "list"), client("role", "list")

    destroyed = destroy(stack, "--target", "**Instance::etcd-1", "--target-dependents")

    assert destroyed.status == 0, destroyed.text
    assert sorted(client.members()) == names(2, 3)
    assert (client("user", "list"), client("role", "list")) == access
    assert shell(nodes, FIRST + 1, "systemctl is-active etcd_backup.timer") == "active"
    stack.up()
    assert stack.output("clients") == clients

    # The replacement of etcd-3 fails its preflight.
    shell(nodes, FIRST + 3, "mkdir -p /data/etcd && touch /data/etcd/foreign")
    write_hosts(stack, nodes, {1: {}, 2: {}, 4: {}}, **SETTINGS)
    assert_refused(up(stack, "--continue-on-error"), "so no member leaves")
    client.assert_one_healthy_cluster(*names(1, 2, 3))
    shell(nodes, FIRST + 3, "rm /data/etcd/foreign")
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 4))


@pytest.mark.slow
def test_no_member_restarts_after_a_failed_rollout(nodes, project):
    """The cluster stays healthy, so the nodes would agree: only Pulumi holds the others back."""
    stack = project.running(inventory(nodes, 3))
    before, agent = processes(nodes, 3), "/usr/local/sbin/etcd-node"
    failing = '#!/bin/sh\n[ "$1" != rollout ] || exit 42\nexec /opt/etcd-node "$@"'
    shell(nodes, FIRST, f"mv {agent} /opt && echo '{failing}' >{agent} && chmod 755 {agent}")
    stack.edit(etcd_snapshot_count=4321)
    try:
        for options in ((), ("--continue-on-error",)):
            assert_refused(up(stack, *options), "status 42")
            assert processes(nodes, 3) == before
    finally:
        shell(nodes, FIRST, f"mv /opt/etcd-node {agent}")
    stack.up()
    assert not {*processes(nodes, 3)} & {*before}
