"""Backups and final snapshots guard the data of a cluster until it is destroyed."""

from tests.live.steps import backup, right_cause, unfinished_destroy


def test_cluster_is_restored_after_losing_its_data_and_destroyed(backed_up, nodes, connect):
    right_cause.no_target_is_blamed_after_a_restore_of_lost_data(backed_up, nodes, connect)
    backup.backup_by_command_is_kept_on_a_second_voter(backed_up, nodes)
    unfinished_destroy.a_refused_destroy_lets_no_partial_one_erase_a_voter(
        backed_up, nodes, connect
    )
