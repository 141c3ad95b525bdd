"""Edits after a `pulumi destroy` that has failed while the cluster serves on."""

import pytest

from dev.nodes.inspection import process, readdress, shell, traces
from tests.live.addresses import identity, network, write
from tests.live.hosts import names
from tests.live.runs import assert_refused, destroy, up, without_review
from tests.live.steps.unfinished_destroy import NOT_WHOLE, destroy_only

__all__ = ["network", "without_review"]

pytestmark = pytest.mark.slow


def test_no_edit_erases_a_member_although_the_program_refuses_nothing(
    network, backed_up, connect, request
):
    stack = backed_up
    # Only now: other tests get the same saved cluster.
    request.getfixturevalue("without_review")
    before = identity(connect(stack), network, 10, 11, 12)
    connect(stack)("put", "kept", "yes")
    running = process(network, 10)
    network.kill(12)
    assert_refused(destroy(stack), network.address(2))
    network.start(12)
    stack.recover()

    assert_refused(destroy_only(stack, "**::etcd-1-node"), NOT_WHOLE)
    assert_refused(up(stack, "--replace", "**::etcd-1-node"), "etcd-1 has not left its cluster")
    assert process(network, 10) == running

    # Two members move, and their former addresses are dead.
    readdress(network, {10: 110, 11: 111})
    write(stack, network, 110, 111, 12)
    preview = " ".join(stack.preview().text.split())
    assert "etcd-1, etcd-2 and etcd-3 keep their data" in preview
    assert "move with their data" in preview
    stack.up()
    assert identity(connect(stack), network, 110, 111, 12) == before
    assert stack.up().changed == {}

    # The next destroy fails too, and then the line of a member is deleted.
    shell(network, 10, "echo safeguard=true >/etc/etcd/etcd/guard")
    assert_refused(destroy(stack), "etcd-1 is protected")
    write(stack, network, 110, 111)
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2))
    assert connect(stack)("get", "kept", "--print-value-only") == "yes"
    assert shell(network, 12, "ls /data/etcd 2>/dev/null || true") == ""

    stack.destroy()
    assert not [trace for node in (10, 11) for trace in traces(network, node) if "/etc/" in trace]
