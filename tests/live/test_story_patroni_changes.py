"""Updates and the status notice what an operator does to a real Patroni."""

import pytest

from dev.nodes.inspection import FIRST
from tests.live.conftest import inventory
from tests.live.patroni_pair import pair
from tests.live.steps import exit_statuses, use_proxies

__all__ = ["pair"]


@pytest.mark.timeout(1800)
def test_patroni_uses_proxies_switches_over_and_stops(pair, nodes, project, connect):
    stack = project.running(inventory(nodes, 3))
    use_proxies.the_member_that_patroni_started_with_stays_until_patroni_restarts(
        stack, pair, nodes
    )
    exit_statuses.a_switchover_fails_one_update_after_its_deletions(stack, pair, connect, FIRST + 1)
    exit_statuses.the_status_fails_without_a_primary(stack, pair)
