"""A cluster is repaired after drift, a failed update, a full database and the loss of its data."""

from tests.live.conftest import inventory
from tests.live.steps import (
    backup,
    failed_updates,
    on_call,
    right_cause,
    status,
    unfinished_destroy,
)


def test_cluster_is_repaired_as_advised_and_destroyed(nodes, project, connect):
    stack = project.stack(inventory(nodes, 3))
    status.status_of_a_new_stack_says_to_run_up(stack)
    status.founders_start_with_parallel_1(stack, nodes, connect)
    status.status_reports_drift_and_etcd_repair_reverts_it(stack, nodes, connect)
    stack.edit(**failed_updates.BEFORE, **on_call.SETTINGS, etcd_backup=True)
    stack.up()
    failed_updates.nothing_is_deleted_while_a_machine_is_down(stack, nodes)
    on_call.plain_etcdctl_cures_nospace_and_saves_a_snapshot(stack, nodes, connect)
    right_cause.no_target_is_blamed_after_a_restore_of_lost_data(stack, nodes, connect)
    backup.backup_by_command_is_kept_on_a_second_voter(stack, nodes)
    unfinished_destroy.a_refused_destroy_lets_no_partial_one_erase_a_voter(stack, nodes, connect)
