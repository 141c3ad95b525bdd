"""The creation of a cluster, a removal and a join are interrupted, and then finished."""

from tests.live.conftest import inventory
from tests.live.steps import interrupted, members_half_done


def test_the_next_update_finishes_what_was_interrupted(nodes, project, connect):
    stack = project.stack(inventory(nodes, 2))
    interrupted.killed_engine_leaves_no_process_and_the_next_up_completes(stack, connect)
    members_half_done.a_half_done_join_is_told_from_a_half_done_removal(stack, nodes, connect)
