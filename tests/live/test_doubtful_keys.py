"""No command takes a part of Patroni's keys for all, or old ones for the present."""

import pytest

from dev.clients.scopes import live_scopes, put_all
from dev.nodes.inspection import shell
from tests.live.conftest import inventory
from tests.live.runs import words
from tests.live.status import read_status

pytestmark = pytest.mark.slow

SKIPPED = "the search for scopes skipped the many keys below /apisix/"


def fill(access, prefix, hundreds):
    member, *_ = access.sessions()
    member.log_in()
    for number in range(hundreds):
        put_all(member, [(f"{prefix}{number}/{each}", "x", "0") for each in range(100)])
    member.close()


def findings(stack):
    return {each["key"] for each in read_status(stack).cluster["postgres"]["findings"]}


def test_a_search_skips_nothing_or_each_command_says_so(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    etcdctl = connect(stack)
    access = etcdctl.access()
    etcdctl("put", "/pg/old/initialize", "7400000000000000001")
    for prefix in ("/apisix/", "/calico/", "/milvus/"):
        fill(access, prefix, 4)
    assert findings(stack) == {"scope-no-members"}
    fill(access, "/apisix/", 220)
    assert findings(stack) == {"scope-no-members", "scopes-not-searched"}

    stack.edit(etcd_options={"tls-min-version": "TLS1.3"})
    preview = words(stack.preview())
    assert f"not checked against all of Patroni's keys: {SKIPPED}" in preview
    assert "resets the TCP connections" in preview
    assert f"can connect afterwards ({SKIPPED})" in words(stack.up())
    with live_scopes(access, 1):
        stack.edit(
            etcd_clients={"app": {"kind": "generic", "prefix": "/app/"}},
            etcd_safeguard=False,
            etcd_accept_demotion=["pg-0"],
        )
        assert f"Other PostgreSQL clusters may exist: {SKIPPED}" in words(stack.up())
        destroyed = words(stack.attempt("destroy", "--yes", "--skip-preview"))
    assert SKIPPED in destroyed
    assert "PostgreSQL cluster pg-0" in destroyed


def test_a_survivor_that_missed_a_failover_names_no_primary(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    access = connect(stack).access()
    with live_scopes(access, 1):
        shell(nodes, nodes.address(2), "systemctl stop etcd")
        member, *_ = access.sessions()
        member.log_in()
        put_all(member, [("/service/pg-0/leader", "db-1", "0")])
        member.close()
    for position in (0, 1):
        shell(nodes, nodes.address(position), "systemctl stop etcd; rm -r /data/etcd/member")
    shell(nodes, nodes.address(2), "systemctl start --no-block etcd")
    found = read_status(stack).cluster["postgres"]
    assert (found["stale"], found["scopes"][0]["leader"]) == (True, "db-0")
    assert found["verdict"].startswith("PRIMARY UNCERTAIN")
    assert "db-0" not in str(found["findings"])
    assert " pg-0 unknown " in words(stack.status())
