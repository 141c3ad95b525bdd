"""`pulumi destroy`: rejected, without a trace, or with the data kept."""

from __future__ import annotations

import re

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell, traces
from tests.live.conftest import Connect, inventory

pytestmark = pytest.mark.slow


def test_destroy_is_rejected_by_the_safeguard_names_a_dead_node_and_resumes_after_a_kill(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    stack.edit(etcd_safeguard=True)
    stack.up()
    names = ("etcd-1", "etcd-2", "etcd-3")
    cluster_id = connect(stack).assert_one_healthy_cluster(*names)
    before = processes(nodes, 3)

    refused = stack.destroy(check=False)

    assert refused.status != 0
    assert re.search(r"etcd-safeguard\W+cannot be deleted\s+because it is protected", refused.text)
    assert not re.search(r"deleted \(", refused.text)
    assert processes(nodes, 3) == before
    assert connect(stack).assert_one_healthy_cluster(*names) == cluster_id

    stack.edit(etcd_safeguard=False)
    stack.up()
    assert processes(nodes, 3) == before

    nodes.kill(FIRST + 2)
    failed = stack.destroy(check=False, seconds=240)
    assert failed.status != 0
    assert nodes.address(2) in failed.text
    nodes.start(FIRST + 2)
    stack.recover()
    with stack.started("destroy", "--yes", "--skip-preview") as run:
        assert run.read_until(lambda text: " deleted " in text)
        run.kill()
    stack.recover()
    stack.destroy()
    for number in range(FIRST, FIRST + 3):
        assert [trace for trace in traces(nodes, number) if trace != "/opt/etcd"] == []


def test_data_kept_by_destroy_are_not_overwritten_by_a_new_cluster(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack(inventory(nodes, 1, etcd_rm_data=False))
    stack.up()
    connect(stack)("put", "kept", "for later")
    destroyed = stack.destroy()
    assert "data remains in /data/etcd" in destroyed.text
    assert "programs remain in /opt/etcd/versions" in destroyed.text
    assert shell(nodes, FIRST, "ls /data/etcd") == "member"
    assert shell(nodes, FIRST, "stat -c %a /data/etcd") == "700"

    refused = stack.up(check=False)

    assert refused.status != 0
    assert "/data/etcd holds the data of etcd-1 of cluster etcd" in refused.text
    assert shell(nodes, FIRST, "ls /data/etcd") == "member"


def test_the_backups_that_stay_are_named_and_the_printed_commands_delete_them(nodes, project):
    target = {"kind": "directory", "directory": "/srv/backups"}
    backup = {"targets": {"own": target}}
    stack = project.stack(inventory(nodes, 2, etcd_backup=backup))
    assert "unencrypted backups go to /srv/backups on the nodes" in stack.preview().text
    stack.up()
    stack.action("backup")

    def follow(printed, where, number):
        print(printed)
        (command,) = set(re.findall(rf"stay in /srv/backups on {where};.*?`(find .*?)`", printed))
        assert ".db" in shell(nodes, number, "touch /srv/backups/other; ls /srv/backups")
        assert shell(nodes, number, f"{command}; ls /srv/backups") == "other"
        return command

    stack.write(inventory(nodes, 1, etcd_backup=backup))
    shrunk = stack.up().text
    command = follow(shrunk, "this machine", FIRST + 1)
    assert "Backups stay in /srv/backups on etcd-2; to delete them, unless" in shrunk

    destroyed = stack.action("destroy", "--yes", "--skip-preview")
    assert follow(destroyed, "each voter", FIRST) == command
    assert "Backups stay in /srv/backups on this machine" in destroyed
    assert "It is not encrypted, and stays until you delete it" in destroyed
