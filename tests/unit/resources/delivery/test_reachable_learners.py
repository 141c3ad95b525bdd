"""No voter stops while Patroni's primary could switch to a learner."""

from dataclasses import replace

import pytest

from etcd_component.observe.clients import stored_logins
from etcd_component.plan.types import MemberAction, MovePlan
from etcd_component.state.records.stack import ResourceRecord
from tests.unit.helpers.clients.simulated_servers import REPLICA
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.resources.delivery.logins import (
    QUOTA,
    RESTART,
    RIGHT,
    half_done,
    learner_state,
    model,
    review,
    with_plan,
    world,
)

__all__ = ["world"]

LEARNER = {"learner": True}
UNCHANGED, RESTARTED = model(last=LEARNER), model(last=LEARNER, **RESTART)
REFUSED = [Code("voter-stops-beside-learner", learners="etcd-3")]


@pytest.fixture(autouse=True)
def _reachable(world):
    world.primary.stored = world.primary.loaded = RIGHT
    world.login = {"reached_learners": ("etcd-3",)}


def update(cluster):
    return stack_plan_of(learner_state(), cluster)


def change_scope(world, **fields):
    scopes = (replace(*world.keys.reading.scopes, **fields),)
    world.keys = replace(world.keys, reading=replace(world.keys.reading, scopes=scopes))


@pytest.mark.parametrize(
    "cluster", [RESTARTED, replace(UNCHANGED, instances=UNCHANGED.instances[1:])]
)
def test_the_restart_or_removal_of_a_voter_is_refused(cluster):
    assert review(half_done(update(cluster))) == REFUSED
    assert (found := review(update(cluster))) == REFUSED
    for way in ("unreachable", "promote", "patronictl pause", "it again", "etcd_accept_demotion"):
        assert way in str(*found)


@pytest.mark.parametrize(
    "cluster",
    [
        model(**RESTART),
        model(2, **RESTART),
        model(last=LEARNER | {"lost": True}, **RESTART),
        model(last=LEARNER, accept_demotion=("main",), **RESTART),
        with_instance(UNCHANGED, 1, repair=1),
    ],
    ids=["promotion", "removal", "loss", "accepted", "repair"],
)
def test_these_edits_go_on(cluster):
    assert review(update(cluster)) == []


@pytest.mark.parametrize(
    "fields",
    [
        {"repeats_rollout": True},
        {"move": MovePlan(begins=False, is_pending=True, expects_data_from="")},
        {"action": MemberAction.ADOPT},
    ],
)
def test_a_repeated_rollout_a_move_and_an_adoption_stop_a_voter_too(fields):
    members = (stack := update(UNCHANGED)).clusters[0].members
    members = {**members, "etcd-1": replace(members["etcd-1"], **fields)}
    assert review(with_plan(stack, members=members)) == REFUSED


@pytest.mark.parametrize("action", [MemberAction.KEEP, MemberAction.JOIN])
def test_a_voter_stops_too_if_only_its_node_shows_the_restart(monkeypatch, action):
    members = (stack := update(UNCHANGED)).clusters[0].members
    members = {**members, "etcd-1": replace(members["etcd-1"], action=action)}
    monkeypatch.setattr(stored_logins, "restart_pending", lambda _: ["etcd-1"])
    assert review(with_plan(stack, members=members)) == REFUSED


def test_a_voter_that_pulumi_replaces_stops_too():
    stack = in_run(update(UNCHANGED), replaced=("**::etcd-2-member",))
    member = ResourceRecord("urn::etcd-2-member", "Command", membership_of="etcd-2")
    assert review(replace(stack, previous=replace(stack.previous, resources=(member,)))) == REFUSED


def test_a_limited_update_that_stops_no_voter_goes_on():
    assert review(in_run(update(RESTARTED), targets=("**::etcd-3-*",))) == []


def test_an_unreachable_learner_holds_up_nothing(world):
    world.login = {}
    assert review(update(RESTARTED)) == []


def test_only_the_server_of_the_primary_counts(world):
    change_scope(world, leader=REPLICA)
    assert review(update(RESTARTED)) == []


def test_a_pause_waives_the_refusal(world):
    servers = tuple(replace(each, is_paused=True) for each in world.keys.reading.scopes[0].servers)
    change_scope(world, is_paused=True, servers=servers)
    assert review(update(RESTARTED)) == []


def test_the_start_of_a_stopped_voter_goes_on(world):
    world.down = {"etcd-2"}
    assert review(update(RESTARTED)) == []


@pytest.mark.parametrize(("alarms", "result"), [((), REFUSED), ({"NOSPACE"}, [])])
def test_a_higher_quota_goes_on_under_nospace(world, alarms, result):
    world.keys = replace(world.keys, alarms=alarms)
    assert review(update(model(last=LEARNER, **QUOTA))) == result
