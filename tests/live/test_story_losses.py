"""A cluster is cut in two, then loses two of its three machines, and later another."""

from dev.nodes.inspection import FIRST
from tests.live.conftest import inventory
from tests.live.steps import fence, lost, restore


def make_new(nodes, number):
    nodes.kill(number)
    nodes.wipe(number)
    nodes.start(number)


def test_cluster_outlasts_the_loss_of_its_quorum_and_of_a_member(nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    fence.members_that_missed_a_restore_are_fenced_and_rejoin(stack, nodes, connect)
    make_new(nodes, FIRST + 3)
    restore.restore_from_a_survivor_recovers_lost_quorum(stack, nodes, connect)
    make_new(nodes, FIRST)
    lost.lost_member_is_replaced_in_one_edit_and_returns_under_a_new_number(stack, nodes, connect)
