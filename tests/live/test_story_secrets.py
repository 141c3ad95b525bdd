"""A cluster's first updates are refused or interrupted, and no secret ever appears anywhere."""

from tests.live.conftest import inventory
from tests.live.steps import interrupted, members_half_done, secrets, trouble


def test_cluster_keeps_its_secrets_through_interrupted_updates(nodes, project, connect):
    stack = project.stack(inventory(nodes, 2))
    stack.set_secret("sshPrivateKey", nodes.private_key.read_text())
    trouble.preflight_reports_all_problems_of_a_node_and_changes_nothing(stack, nodes)
    interrupted.killed_engine_leaves_no_process_and_the_next_up_completes(stack, connect)
    members_half_done.a_half_done_join_is_told_from_a_half_done_removal(stack, nodes, connect)
    secrets.no_process_output_state_or_journal_contains_a_secret(stack, nodes, project)
