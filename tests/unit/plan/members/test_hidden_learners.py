"""A declared learner hides from Patroni, and no recovery depends on the restart that hides it."""

import functools
from dataclasses import replace
from unittest import mock

import pytest

from etcd_component.model import Cluster
from etcd_component.model.defrag import Defrag
from etcd_component.plan import operations
from etcd_component.plan.machines import unreachable
from etcd_component.plan.types import names_of
from etcd_component.preview.changes import instances
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.demotions import PG
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, node, record, recorded
from tests.unit.helpers.state.half_done import exported, interrupted
from tests.unit.helpers.state.states import state

HIDDEN, REAL = "unixs://10.10.10.13:2379", "https://10.10.10.13:2379"
VOTERS = ["etcd-1", "etcd-2", "etcd-3"]
HIGHER_QUOTA = {"quota_bytes": 16 << 30}


def with_learner(clients=(PG,), **settings):
    return with_instance(cluster(4, clients=clients, **settings), 4, learner=True)


@functools.cache
def of_release_0_9(clients=(PG,)):
    """The state of a release that hid no learner."""
    with mock.patch.object(Cluster, "hides", return_value=False):
        return state(record(with_learner(clients)))


def hidden():
    return state(recorded(with_learner()))


def advertised(plan, name="etcd-4"):
    lines = plan.members[name].files.config.splitlines()
    (line,) = (each for each in lines if each.startswith("advertise-client-urls"))
    return line.split()[1]


def sentences(plan):
    return [str(each) for each in instances.describe_changes(plan)]


def test_only_a_learner_beside_a_client_of_kind_patroni_is_hidden():
    plan = plan_of(None, with_learner())
    assert advertised(plan) == HIDDEN
    assert advertised(plan, "etcd-1") == "https://10.10.10.10:2379"
    assert advertised(plan_of(None, with_learner(()))) == REAL
    assert advertised(plan_of(None, with_learner((replace(PG, kind="generic"),)))) == REAL


def test_the_record_has_the_url_at_which_a_hidden_learner_serves():
    plan = plan_of(hidden(), with_learner())
    assert plan.previous.instance("etcd-4").client_url == REAL
    assert not plan.restarting
    assert not sentences(plan)


def test_without_an_edit_only_the_learner_of_an_earlier_release_restarts():
    plan = plan_of(of_release_0_9(), with_learner())
    assert names_of(plan.restarting) == ["etcd-4"]
    assert sentences(plan) == ["etcd-4 hides its client URL from Patroni and restarts"]
    assert not plan_of(of_release_0_9(()), with_learner(())).restarting


def test_a_learner_is_revealed_when_the_last_patroni_client_is_removed():
    plan = plan_of(hidden(), with_learner(()))
    assert sentences(plan) == ["etcd-4 advertises its real client URL again and restarts"]


@pytest.mark.parametrize("before", [of_release_0_9, hidden])
def test_the_learner_goes_first_in_a_rolling_restart(before):
    edited = with_learner(snapshot_count=7777)
    assert names_of(plan_of(before(), edited).restarting) == ["etcd-4", *VOTERS]
    run = recorded(edited, before=before())
    assert "etcd-4-rollout" in run.command("etcd-1-rollout").depends_on


def test_a_higher_quota_does_not_wait_for_the_learner():
    edited = with_learner(**HIGHER_QUOTA)
    plan = plan_of(of_release_0_9(), edited)
    assert names_of(plan.restarting) == [*VOTERS, "etcd-4"]
    assert advertised(plan) == HIDDEN
    run = recorded(edited, before=of_release_0_9())
    assert "etcd-4-rollout" not in run.command("etcd-3-rollout").depends_on


def test_an_interrupted_raise_of_the_quota_does_not_wait_for_the_learner_either():
    before, edited = exported(with_learner()), with_learner(**HIGHER_QUOTA)
    for point, half_done in interrupted(before, exported(edited, before)):
        assert names_of(plan_of(half_done, edited).restarting)[-1:] in (["etcd-4"], []), point


@pytest.mark.parametrize(
    "recovery",
    [
        lambda model: with_instance(model, 2, rejoin=1),
        lambda model: with_instance(model, 2, repair=1),
        lambda model: with_instance(model, 2, lost=True),
        lambda model: unreachable.mark_absent(model, [model.instances[1]]),
        lambda model: with_instance(model, 2, node=node("10.10.10.77")),
        lambda _: with_learner(defrag=Defrag()),
    ],
    ids=["rejoin", "repair", "lost", "left out", "move", "defrag"],
)
def test_a_recovery_postpones_a_restart_that_only_hides_the_learner(recovery):
    edited = recovery(with_learner())
    plan = plan_of(of_release_0_9(), edited)
    assert "etcd-4" not in names_of(plan.restarting)
    assert advertised(plan) == REAL
    assert any("etcd-4" in each and "until the next update" in each for each in sentences(plan))


def test_the_update_after_a_recovery_hides_the_learner():
    edited = with_instance(with_learner(), 2, rejoin=1)
    recovered = state(recorded(edited, before=of_release_0_9()))
    plan = plan_of(recovered, edited)
    assert (names_of(plan.restarting), advertised(plan)) == (["etcd-4"], HIDDEN)


@pytest.mark.parametrize("edit", [{"rejoin": 1}, {"repair": 1}])
def test_a_learner_that_is_recovered_itself_comes_back_hidden(edit):
    assert advertised(plan_of(of_release_0_9(), with_instance(with_learner(), 4, **edit))) == HIDDEN


def test_the_learner_does_not_keep_the_removal_of_a_client_from_leaving_a_machine_out():
    assert operations.only_removes_clients(plan_of(hidden(), with_learner(())))
    restarting = with_learner((), snapshot_count=7777)
    assert not operations.only_removes_clients(plan_of(hidden(), restarting))


def test_a_promotion_restarts_the_learner_and_no_voter():
    plan = plan_of(hidden(), cluster(4, clients=(PG,)))
    assert not plan.restarting
    assert sentences(plan) == [
        "etcd-4 restarts with its real client URL and is promoted from learner to voter"
    ]


def test_patroni_cannot_know_a_hidden_learner_before_its_promotion():
    promoted = cluster(4, clients=(PG,))
    (removal,) = plan_of(hidden(), replace(promoted, instances=promoted.instances[1:])).departures
    assert "etcd-4" in removal.arriving
