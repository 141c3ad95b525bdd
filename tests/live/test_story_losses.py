"""A cluster is cut in two, then loses two of its three machines, and later another."""

from dev.walk.damage import renew
from tests.live.conftest import inventory
from tests.live.steps import fence, lost, restore


def test_cluster_outlasts_the_loss_of_its_quorum_and_of_a_member(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    fence.members_that_missed_a_restore_are_fenced_and_rejoin(stack, nodes, connect)
    renew(nodes, 3)
    restore.restore_from_a_survivor_recovers_lost_quorum(stack, nodes, connect)
    renew(nodes, 0)
    lost.lost_member_is_replaced_in_one_edit_and_returns_under_a_new_number(stack, nodes, connect)
