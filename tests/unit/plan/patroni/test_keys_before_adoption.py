"""Patroni's keys in a cluster that is still to be adopted, whose root password may be lost."""

from dataclasses import replace

import pytest

from etcd_component.observe.clients import patroni, voters
from etcd_component.observe.existing_etcd import adoption
from etcd_component.plan.observations import PatroniView
from etcd_component.resources.review import observation
from etcd_component.shared.adoption.found import OURS, Access, Found, Installed
from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.status.discovery.inspection import Inspection
from tests.unit.helpers.clients.moving import keys, machine, store
from tests.unit.helpers.clients.simulated_servers import MAIN
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.adopted_states import RECORD
from tests.unit.helpers.state.half_done import EMPTY, exported, interrupted

NO_LOGIN = "authentication failed"
KEYS = store(keys("db-1 db-2"))
MEMBER = Found(
    700,
    origin=OURS,
    cluster_id=0x1F,
    access=Access(is_listed=True),
    installed=Installed("etcd", "etcd-1", "owner"),
)


@pytest.fixture
def node(monkeypatch):
    """The answers of a node, by whether it may read its database file."""
    answers = {False: store({}, error=NO_LOGIN, needs_login=True), True: KEYS}
    monkeypatch.setattr(
        patroni.patroni_scopes, "read", lambda _, query: [machine(answers[query.may_read_file])]
    )
    return answers


@pytest.fixture
def resume(monkeypatch):
    """Returns the keys as the update sees them that follows an interrupted adoption."""
    client = replace(MAIN, password="old")
    model = cluster(2, adopt="1f", adoption=replace(RECORD, auth=True), clients=(client,))
    previous = dict(interrupted(EMPTY, exported(model)))["after etcd-2-guard"]
    refused = PatroniView(ScopesReading(error=NO_LOGIN))
    monkeypatch.setattr(voters, "read_with_health", lambda *_: refused)

    def resume(found):
        monkeypatch.setattr(
            adoption, "inspect", lambda nodes, _: [Inspection(each, (found,)) for each in nodes]
        )
        stack = observation.inspect_adoptions(stack_plan_of(previous, model), print)
        return patroni.observe(stack)["etcd"].reading

    return resume


@pytest.mark.usefixtures("node")
def test_without_roots_password_the_keys_come_from_the_data():
    seen = patroni.read_before_adoption(cluster(3), {"etcd-1": MEMBER})
    assert (seen.is_unread, seen.reading.scopes) == (False, KEYS.scopes)


def test_so_they_do_if_the_adoption_was_interrupted_before_it_reset_the_password(node, resume):
    assert resume(MEMBER) == ScopesReading(KEYS.scopes)
    node[True] = store({}, error="its file is damaged")
    assert resume(MEMBER).doubt == "its file is damaged"


@pytest.mark.usefixtures("node")
@pytest.mark.parametrize("unfit", [{"unhealthy": "it has no leader"}, {"cluster_id": 2}])
def test_only_the_data_of_a_healthy_member_of_that_cluster_counts(resume, unfit):
    assert resume(replace(MEMBER, **unfit)).doubt == NO_LOGIN
