"""Edits after a `pulumi destroy` that has failed while the cluster serves on."""

from dev.nodes.inspection import shell, traces
from tests.live.hosts import names
from tests.live.runs import assert_refused, destroy

NOT_WHOLE = "this run does not destroy the whole cluster"


def destroy_only(stack, urn):
    return destroy(stack, "--target", urn, "--target-dependents")


def a_refused_destroy_lets_no_partial_one_erase_a_voter(stack, nodes, connect):
    client = connect(stack)
    final = "/var/backups/etcd/final"
    shell(nodes, 12, f"mkdir -p {final}; mount -t tmpfs -o size=4k tmpfs {final}")
    try:
        assert_refused(destroy(stack), "the final snapshot needs")
    finally:
        shell(nodes, 12, f"umount {final}")

    for urn in ("**Instance::etcd-1", "**::etcd-1-node", "**::etcd-3-login"):
        assert_refused(destroy_only(stack, urn), NOT_WHOLE)
    assert_refused(destroy(stack, "--exclude", "**::etcd-3-node"), NOT_WHOLE)
    client.assert_one_healthy_cluster(*names(1, 2, 3))

    stack.destroy()
    assert not [each for node in (10, 11, 12) for each in traces(nodes, node) if "/etc/" in each]
