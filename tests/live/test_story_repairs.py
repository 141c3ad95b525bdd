"""A cluster is repaired after drift, after a failed update, and when its database is full."""

from tests.live.conftest import inventory
from tests.live.steps import failed_updates, on_call, status


def test_cluster_is_repaired_as_advised(nodes, project, connect):
    stack = project.stack(inventory(nodes, 3))
    status.status_of_a_new_stack_says_to_run_up(stack)
    status.founders_start_with_parallel_1(stack, nodes, connect)
    status.status_reports_drift_and_etcd_repair_reverts_it(stack, nodes, connect)
    stack.edit(**failed_updates.BEFORE, **on_call.SETTINGS)
    stack.up()
    failed_updates.nothing_is_deleted_while_a_machine_is_down(stack, nodes)
    on_call.plain_etcdctl_cures_nospace_and_saves_a_snapshot(stack, nodes, connect)
