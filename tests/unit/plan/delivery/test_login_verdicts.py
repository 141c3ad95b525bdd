"""Whether the `hosts` of Patroni's clients have the primary's machine."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.plan.delivery import login_verdicts
from etcd_component.plan.observations import LoginsView
from etcd_component.shared.patroni.scope import ScopesReading, Server
from tests.unit.plan.delivery.client_reports import FIRST, HOSTED, SECOND, SERVERS, served
from tests.unit.plan.delivery.reviews import COPIED, hosted, review

MAIN = "/pg/main/"


def view_of(scope, *listed):
    return LoginsView(ScopesReading((scope,)), prefixes={"pg": MAIN}, listed=listed)


@pytest.mark.parametrize(("listed", "asked"), [(FIRST, ()), (SECOND, (FIRST,))])
def test_servers_are_asked_only_for_the_address_of_an_unlisted_primary(listed, asked):
    assert login_verdicts.unmatched_hosts(view_of(served(leader="db1"), listed), MAIN) == asked


def test_a_primary_that_advertises_only_localhost_does_not_count_as_unlisted():
    primary = Server("db1", hosts=("localhost",))
    scope = served(leader="db1", servers=(primary,))
    assert login_verdicts.unlisted_address(scope, primary, view_of(scope, SECOND)) == ""


def test_a_client_without_hosts_lists_no_address():
    assert login_verdicts.listed_addresses([COPIED, HOSTED]) == {FIRST, SECOND}


def test_outputs_may_list_the_primary_in_an_adoption_because_no_update_can_come_first():
    (plan,) = review(hosted()).clusters
    adoption = replace(plan, adoption=SimpleNamespace(is_pending=True, found="a cluster"))
    with_outputs = replace(HOSTED, delivery=replace(SERVERS, is_complete=False))

    def may_list_more(plan, client):
        return login_verdicts.empty_view(plan, [client], ScopesReading()).may_list_more

    assert may_list_more(adoption, with_outputs)
    assert not may_list_more(adoption, HOSTED)
    assert not may_list_more(plan, with_outputs)
