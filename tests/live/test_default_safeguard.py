"""A cluster with clients refuses a destroy by default, and nothing else."""

import pytest

from dev.clients.patroni import SHORT_TIMES
from dev.nodes.inspection import FIRST, processes, traces
from tests.live.conftest import inventory
from tests.live.hosts import names
from tests.live.patroni_pair import pair, same_primary, start_cluster_and_pair
from tests.live.runs import (
    assert_destroy_is_refused,
    assert_only_notices_differ,
    assert_refused,
    words,
)

__all__ = ["pair"]

pytestmark = pytest.mark.slow

CLIENTS = {"app": {"kind": "generic", "prefix": "/app/"}}
DESTROY = ("destroy", "--yes", "--skip-preview")


def test_members_leave_but_the_cluster_goes_only_after_false_even_without_a_quorum(
    nodes, project, connect
):
    stack = project.stack(inventory(nodes, 4, etcd_clients=CLIENTS))
    stack.up()
    stack.write(inventory(nodes, 3, etcd_clients=CLIENTS))
    stack.up()
    assert traces(nodes, FIRST + 3) == ["/opt/etcd"]

    # A program without any cluster runs none of the checks.
    main, before, running = project.program / "__main__.py", stack.state(), processes(nodes, 3)
    text = main.read_text()
    main.write_text("")
    try:
        assert_refused(stack.up(check=False), "because it is protected")
    finally:
        main.write_text(text)
    assert_only_notices_differ(stack, before, f"etcd-{stack.name}")
    assert processes(nodes, 3) == running
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))

    # The new client's steps fail in every update from now on.
    nodes.kill(FIRST + 1)
    nodes.kill(FIRST + 2)
    stack.edit(etcd_clients=CLIENTS | {"other": {"kind": "generic", "prefix": "/other/"}})
    assert stack.attempt("up", "--yes", "--skip-preview").status != 0
    assert_refused(stack.attempt(*DESTROY, "--skip-unreachable"), "the cluster etcd is protected")

    stack.edit(etcd_safeguard=False)
    assert stack.attempt("up", "--yes").status != 0
    stack.action(*DESTROY, "--skip-unreachable")
    assert traces(nodes, FIRST) == ["/opt/etcd"]


@pytest.mark.parametrize("safeguard", [None, True])
def test_false_is_applied_while_two_of_three_machines_are_dead(nodes, project, safeguard):
    stack = project.running(inventory(nodes, 3, etcd_clients=CLIENTS))
    if safeguard:
        stack.edit(etcd_safeguard=True)
        stack.up()
    nodes.kill(FIRST + 1)
    nodes.kill(FIRST + 2)

    stack.edit(etcd_safeguard=False)
    if safeguard:  # The dead machines cannot be told.
        assert stack.pulumi("up", "--yes", "--continue-on-error", check=False).status != 0
    else:
        stack.action("up", "--yes")

    stack.action(*DESTROY, "--skip-unreachable")
    assert traces(nodes, FIRST) == ["/opt/etcd"]


def test_a_running_patroni_must_be_paused_first(project, pair, tmp_path):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES)
    with same_primary(pair):
        assert_destroy_is_refused(stack)
        assert_refused(stack.attempt(*DESTROY), "the cluster etcd is protected")
        stack.edit(etcd_safeguard=False)
        stack.action("up", "--yes")

        running, refused = processes(pair.lab, 3), stack.attempt(*DESTROY)
        assert refused.status != 0
        assert "its deletion would demote the primary in scope main" in words(refused)
        assert processes(pair.lab, 3) == running

    leader = pair.leader
    pair.patronictl("pause", "--wait")
    assert "keeps its primary only while it stays paused" in words(stack.attempt(*DESTROY))
    assert traces(pair.lab, FIRST) == ["/opt/etcd"]
    number = pair.lab.naming.number(leader)
    pair.sql_on(number, "insert into kept values ('without etcd')")
    assert pair.sql_on(number, "select count(*) from kept") == "2"
