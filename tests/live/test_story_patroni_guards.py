"""Updates that could cost a real Patroni its primary are refused, or wait until they cannot."""

import pytest

from tests.live.patroni_pair import pair, start_with_hosts
from tests.live.steps import patroni_firewall, patroni_rule

__all__ = ["pair"]


@pytest.mark.timeout(1800)
def test_the_primary_outlasts_bad_edits_and_a_firewall(pair, nodes, project, connect, tmp_path):
    stack = start_with_hosts(project, pair)
    patroni_rule.no_edit_that_would_cut_patroni_off_reaches_a_member(stack, pair, connect, tmp_path)
    kept = {"etcd_root_password_generation": 2}
    patroni_firewall.a_replacement_keeps_the_only_member_that_the_primary_reaches(
        stack, pair, nodes, **kept
    )
    patroni_firewall.a_replacement_waits_until_patroni_knows_the_member_that_it_reaches(
        stack, pair, **kept
    )
