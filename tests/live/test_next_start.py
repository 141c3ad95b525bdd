"""A clean-up deletes the WAL of a running member, and the advice of the status saves its data."""

import pytest

from dev.nodes.inspection import FIRST, process, shell
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

CLEAN_UP = "rm /data/etcd/member/wal/*.wal"


def fix_after_a_refused_edit(nodes, stack, connect):
    shell(nodes, FIRST, CLEAN_UP)
    connect(stack)("put", "/key", "only in the process")
    before = process(nodes, FIRST)
    stack.edit(etcd_snapshot_count=9997)
    assert "could not start again" in " ".join(stack.up(check=False).text.split())
    assert process(nodes, FIRST) == before
    status = stack.status()
    print(status.text)
    assert status.status == 1
    fix = status.text.rpartition("Fix:")[2]
    assert "etcd-cluster backup" in fix
    stack.action("backup")
    return fix


def test_only_member_is_backed_up_restored_and_destroyed(nodes, project, connect):
    stack = project.running(inventory(nodes, 1, etcd_backup=True))
    # A repair runs `join` again, which must not take the data for lost.
    config = stack.config
    config["inventory"]["etcd"]["hosts"][nodes.address(0)]["etcd_repair"] = 1
    stack.write(config)
    assert "etcd_restore" in fix_after_a_refused_edit(nodes, stack, connect)
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    stack.up()
    assert "only in the process" in connect(stack)("get", "/key")
    assert stack.status().status == 0

    shell(nodes, FIRST, f"{CLEAN_UP} /data/etcd/member/snap/db")
    stack.destroy()
    assert shell(nodes, FIRST, "pgrep -x etcd || echo stopped").strip() == "stopped"


def test_one_of_three_is_backed_up_and_rejoins(nodes, backed_up, connect):
    stack = backed_up
    assert "etcd_rejoin: 1" in fix_after_a_refused_edit(nodes, stack, connect)
    config = stack.config
    config["inventory"]["etcd"]["hosts"][nodes.address(0)]["etcd_rejoin"] = 1
    stack.write(config)
    stack.up()
    assert "only in the process" in connect(stack)("get", "/key")
    assert stack.status().status == 0
