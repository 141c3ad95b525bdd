"""A declared learner hides from Patroni, and no recovery depends on the restart that hides it."""

import functools
from dataclasses import replace

import pytest

from etcd_component.etcd_api.hidden_urls import UrlForm
from etcd_component.model.defrag import Defrag
from etcd_component.plan import operations
from etcd_component.plan.machines import unreachable
from etcd_component.plan.patroni import departures
from etcd_component.plan.types import names_of
from etcd_component.preview.changes import instances
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.demotions import PG
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, record, recorded
from tests.unit.helpers.state.half_done import exported, interrupted
from tests.unit.helpers.state.learners import learners_advertising
from tests.unit.helpers.state.states import state

HIDDEN, REAL = "unixs://10.10.10.13:2379", "https://10.10.10.13:2379"
AS_PATH = "unixs:///10.10.10.13:2379"
V35, V36, V37 = "3.5.33", "3.6.14", "3.7.1"
VOTERS = ["etcd-1", "etcd-2", "etcd-3"]
HIGHER_QUOTA = {"quota_bytes": 16 << 30}


def with_learner(clients=(PG,), **settings):
    return with_instance(cluster(4, clients=clients, **settings), 4, learner=True)


@functools.cache
def of_release_0_10(form, clients=(PG,), **settings):
    """The state of a release that hid a learner only beside a client, on all versions alike."""
    with learners_advertising(form):
        return state(record(with_learner(clients, **settings)))


def visible():
    return of_release_0_10(UrlForm.REAL)


def hidden():
    return state(recorded(with_learner()))


def advertised(plan, name="etcd-4"):
    lines = plan.members[name].files.config.splitlines()
    (line,) = (each for each in lines if each.startswith("advertise-client-urls"))
    return line.split()[1]


def sentences(plan):
    return [str(each) for each in instances.describe_changes(plan)]


@pytest.mark.parametrize("clients", [(), (PG,)])
@pytest.mark.parametrize(("version", "url"), [(V35, REAL), (V36, HIDDEN), (V37, AS_PATH)])
def test_only_the_version_decides_how_a_learner_hides(clients, version, url):
    plan = plan_of(None, with_learner(clients, version=version))
    assert advertised(plan) == url
    assert advertised(plan, "etcd-1") == "https://10.10.10.10:2379"


@pytest.mark.parametrize("version", [V36, V37])
def test_the_record_has_the_url_at_which_a_hidden_learner_serves(version):
    plan = plan_of(state(recorded(with_learner(version=version))), with_learner(version=version))
    assert plan.previous.instance("etcd-4").client_url == REAL
    assert not plan.restarting
    assert not sentences(plan)


def test_a_new_client_port_of_a_hidden_learner_is_named():
    before = with_learner(version=V37)
    plan = plan_of(state(recorded(before)), with_instance(before, 4, client_port=3379))
    assert "2379 -> 3379" in sentences(plan)[0]


@pytest.mark.parametrize(
    ("version", "form", "change"),
    [
        (V35, UrlForm.REAL, ""),
        (V35, UrlForm.HIDDEN_AS_HOST, "advertises its real client URL again"),
        (V36, UrlForm.REAL, "hides its client URL from Patroni"),
        (V36, UrlForm.HIDDEN_AS_HOST, ""),
        (V37, UrlForm.REAL, "hides its client URL from Patroni"),
        (V37, UrlForm.HIDDEN_AS_HOST, "gets another form of its hidden client URL"),
    ],
)
def test_the_first_update_restarts_only_a_learner_whose_url_changes(version, form, change):
    clients = () if form is UrlForm.REAL else (PG,)
    before = of_release_0_10(form, clients, version=version)
    plan = plan_of(before, with_learner(clients, version=version))
    assert names_of(plan.restarting) == (["etcd-4"] if change else [])
    assert sentences(plan) == ([f"etcd-4 {change} and restarts"] if change else [])


@pytest.mark.parametrize("version", [V35, V37])
def test_a_recovery_keeps_the_former_hidden_url(version):
    before = of_release_0_10(UrlForm.HIDDEN_AS_HOST, version=version)
    plan = plan_of(before, with_instance(with_learner(version=version), 2, repair=1))
    assert (names_of(plan.restarting), advertised(plan)) == ([], HIDDEN)
    assert "etcd-4 keeps its client URL until the next update" in sentences(plan)


@pytest.mark.parametrize("version", [V35, V37])
def test_a_learner_with_the_former_hidden_url_restarts_once_for_its_promotion(version):
    before = of_release_0_10(UrlForm.HIDDEN_AS_HOST, version=version)
    plan = plan_of(before, cluster(4, clients=(PG,), version=version))
    assert not plan.restarting
    assert plan.members["etcd-4"].was_hidden


def test_the_removal_of_the_last_patroni_client_leaves_the_learner_hidden():
    assert not plan_of(hidden(), with_learner(())).restarting


@pytest.mark.parametrize(
    ("before", "after", "is_first"), [(V35, V36, False), (V36, V37, True), (V37, V36, True)]
)
def test_a_learner_is_upgraded_last_if_patroni_may_remember_its_real_url(before, after, is_first):
    plan = plan_of(state(recorded(with_learner(version=before))), with_learner(version=after))
    assert names_of(plan.restarting) == (["etcd-4", *VOTERS] if is_first else [*VOTERS, "etcd-4"])


@pytest.mark.parametrize("before", [visible, hidden])
def test_the_learner_goes_first_in_a_rolling_restart(before):
    edited = with_learner(snapshot_count=7777)
    assert names_of(plan_of(before(), edited).restarting) == ["etcd-4", *VOTERS]
    run = recorded(edited, before=before())
    assert "etcd-4-rollout" in run.command("etcd-1-rollout").depends_on


def test_a_higher_quota_does_not_wait_for_the_learner():
    edited = with_learner(**HIGHER_QUOTA)
    plan = plan_of(visible(), edited)
    assert names_of(plan.restarting) == [*VOTERS, "etcd-4"]
    assert advertised(plan) == HIDDEN
    run = recorded(edited, before=visible())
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
    plan = plan_of(visible(), edited)
    assert "etcd-4" not in names_of(plan.restarting)
    assert advertised(plan) == REAL
    assert any("etcd-4" in each and "until the next update" in each for each in sentences(plan))


def test_the_update_after_a_recovery_hides_the_learner():
    edited = with_instance(with_learner(), 2, rejoin=1)
    recovered = state(recorded(edited, before=visible()))
    plan = plan_of(recovered, edited)
    assert (names_of(plan.restarting), advertised(plan)) == (["etcd-4"], HIDDEN)


@pytest.mark.parametrize("edit", [{"rejoin": 1}, {"repair": 1}])
def test_a_learner_that_is_recovered_itself_comes_back_hidden(edit):
    assert advertised(plan_of(visible(), with_instance(with_learner(), 4, **edit))) == HIDDEN


def test_the_learner_does_not_keep_the_removal_of_a_client_from_leaving_a_machine_out():
    assert operations.only_removes_clients(plan_of(visible(), with_learner(())))
    restarting = with_learner((), snapshot_count=7777)
    assert not operations.only_removes_clients(plan_of(visible(), restarting))


def test_a_promotion_restarts_the_learner_and_no_voter():
    plan = plan_of(hidden(), cluster(4, clients=(PG,)))
    assert not plan.restarting
    assert sentences(plan) == [
        "etcd-4 restarts with its real client URL and is promoted from learner to voter"
    ]


def test_patroni_cannot_know_a_hidden_learner_before_its_promotion():
    promoted = cluster(4, clients=(PG,))
    stack = stack_plan_of(hidden(), replace(promoted, instances=promoted.instances[1:]))
    (removal,) = departures.find_all(stack, *stack.clusters)
    assert "etcd-4" in removal.history.arriving
