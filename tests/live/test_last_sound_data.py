"""Neither a shrink nor a destroy loses the data of a cluster in which a database was deleted."""

import re

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory


@pytest.mark.slow
def test_shrink_waits_for_the_cure_and_destroy_saves_a_deleted_database(nodes, project, connect):
    stack = project.stack(inventory(nodes, 2))
    stack.up()
    shell(nodes, FIRST, "rm /data/etcd/member/snap/db")
    stack.write(inventory(nodes, 1))
    refused = stack.up(check=False)
    assert "etcd-2 cannot leave: etcd-1 could not start again" in refused.text, refused.text
    assert "etcd-2" in connect(stack)("member", "list")

    stack.write(inventory(nodes, 2))
    assert "etcd-cluster defrag" in stack.attempt("status").text
    stack.action("defrag")
    stack.write(inventory(nodes, 1))
    stack.up()

    shell(nodes, FIRST, "rm /data/etcd/member/snap/db; touch /data/etcd/mine")
    connect(stack)("put", "/last", "only in the process")
    text = stack.destroy().text
    found = re.search(r"final snapshot is (\S+-r\d+\.db)", text)
    assert found, text
    shell(nodes, FIRST, f"grep -q 'only in the process' {found[1]} && rm {found[1]}")
    assert shell(nodes, FIRST, "ls -A /data/etcd && rm -r /data/etcd") == "mine"
