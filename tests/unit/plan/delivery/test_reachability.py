"""A review says when an edit affects the only voter that a primary reaches."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_component.observe.clients import stored_logins as observer
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.delivery.reachability import find_guarded_removal
from etcd_component.plan.delivery.tokens import stopping_voters
from etcd_component.plan.observations import PatroniView
from etcd_component.plan.types import UnfinishedDestroy
from etcd_component.resources.review import observation
from etcd_component.state.records.pki import CertificateRecord
from etcd_component.state.records.stack import ResourceRecord
from etcd_component.status.collect import nodes
from tests.unit.helpers.clients.firewalls import ENDPOINTS, TIMEOUT, FirewalledWorld
from tests.unit.helpers.clients.simulated_servers import PRIMARY, REPLICA
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import node
from tests.unit.resources.delivery.logins import CLIENT, RESTART, edit, model, state, with_plan

REMOVAL, STOPS = "removal-may-cut-off-primary", "only-reached-voter-stops"
REPLACEMENT, UNCHECKED = "replacement-cuts-off-primary", "reachability-unchecked"
REPLACE_THIRD = {"replaced": ("**::etcd-3-member",)}


@pytest.fixture
def world(monkeypatch):
    made = FirewalledWorld()
    made.closed[PRIMARY], made.down = {1, 2}, set()

    def reader(asked, _):
        serves = asked.members[0].name not in made.down
        return nullcontext(SimpleNamespace(can_log_in=lambda: serves, accepts=lambda *_: True))

    monkeypatch.setattr(observer, "visit", made.visit)
    # The mocks export no private keys.
    monkeypatch.setattr(CertificateRecord, "identity", property(lambda own: (own.pem, own.pem)))
    monkeypatch.setattr(observer, "ScopeReader", reader)
    monkeypatch.setattr(observer.scopes, "read_view", lambda *_, **__: PatroniView(made.read()))
    monkeypatch.setattr(nodes, "inspect", lambda *_, **__: "no answer")
    return made


def review(stack, **run):
    """Return the refusals and warnings that concern the firewall."""
    stack = observation.try_patroni_logins(in_run(stack, **{"is_preview": True, **run}))
    stack = run_stages(stack, CheckStage.STORED_LOGINS, CheckStage.ADVICE)
    codes = {REMOVAL, STOPS, REPLACEMENT, UNCHECKED}
    return [each for each in (*stack.refusals, *stack.warnings) if each.code in codes]


def of_members(*numbers, **settings):
    made = model(4, **settings)
    instances = tuple(made.instances[seq - 1] for seq in numbers)
    return stack_plan_of(state(), replace(made, instances=instances))


def with_third_member(**settings):
    """Return an update without an edit, whose state has a resource that `--replace` can name."""
    stack = edit(**settings)
    member = ResourceRecord("urn::etcd-3-member", "Command", membership_of="etcd-3")
    return replace(stack, previous=replace(stack.previous, resources=(member,)))


def test_a_preview_warns_of_a_removal_that_will_fail(world):
    (warning,) = review(of_members(1, 2))
    assert warning.is_warning
    assert str(warning) == (
        "cluster etcd: the update will fail before it removes etcd-3, because the primary of main"
        f" on {PRIMARY} reaches only etcd-3, and not etcd-1 and etcd-2 ({TIMEOUT}); open"
        f" {ENDPOINTS[1]} and {ENDPOINTS[2]} for {PRIMARY} in each firewall between them"
    )
    assert sorted(world.visits) == [PRIMARY, REPLICA]  # Those that try the logins.


def test_a_replacement_is_not_refused_before_its_join(world):
    (warning,) = review(of_members(1, 2, 4))
    assert warning.is_warning
    assert "unless the primary can reach etcd-4 by then" in str(warning)
    assert not review(of_members(1, 2, 4), is_preview=False)


def test_a_replacement_of_all_members_shows_no_firewall_yet(world):
    world.closed[PRIMARY] = set()
    assert not review(of_members(4))


EDITS = {
    "removal": (lambda **more: of_members(1, 2, **more), {}, Code(REMOVAL)),
    "restart": (lambda **more: edit(**RESTART, **more), {}, Code(STOPS, change="restart")),
    "new address": (
        lambda **more: edit(last={"node": node("10.10.10.99")}, **more),
        {},
        Code(STOPS, change="new address"),
    ),
    "--replace": (with_third_member, REPLACE_THIRD, Code(REPLACEMENT)),
}


@pytest.mark.parametrize("name", EDITS)
def test_only_the_last_voter_of_a_primary_counts(world, name):
    make, run, expected = EDITS[name]
    assert review(make(), **run) == [expected]
    assert not review(make(accept_demotion=("main",)), **run)
    world.leader = REPLICA
    assert not review(make(), **run)
    world.leader, world.closed[PRIMARY] = PRIMARY, {1}
    assert not review(make(), **run)


def test_a_change_of_another_voter_is_harmless(world):
    world.closed[PRIMARY] = {2, 3}
    for make, run, _ in (EDITS[name] for name in ("removal", "new address", "--replace")):
        assert not review(make(), **run)


def test_a_new_address_that_this_run_leaves_out_is_harmless(world):
    stack = EDITS["new address"][0](**RESTART)
    assert not review(stack, targets=("**::etcd-1-*",))


def with_third_plan(stack, **fields):
    members = stack.clusters[0].members
    return with_plan(stack, members={**members, "etcd-3": replace(members["etcd-3"], **fields)})


def test_the_restart_of_one_voter_is_not_called_a_new_address(world):
    assert review(with_third_plan(edit(), restarts=True)) == [Code(STOPS, change="restart")]


def test_a_voter_stops_also_without_new_files():
    def stopping(stack):
        return stopping_voters(stack, *stack.clusters, ())

    assert stopping(edit()) == []
    assert stopping(with_third_plan(edit(), repeats_rollout=True)) == ["etcd-3"]
    assert stopping(in_run(with_third_member(), **REPLACE_THIRD)) == ["etcd-3"]
    assert "etcd-3" in stopping(with_third_plan(EDITS["new address"][0](), restarts=False))


def test_a_voter_that_is_down_is_not_taken_for_a_firewall(world):
    world.down = {"etcd-1"}
    assert "and not etcd-2 (" in str(*review(edit(**RESTART)))


def test_a_pause_makes_a_restart_harmless(world):
    world.is_paused = True
    read = world.read
    paused = replace(read().scopes[0], servers=(replace(read().scopes[0].leading, is_paused=True),))
    world.read = lambda: replace(read(), scopes=(paused,))
    assert not review(edit(**RESTART))
    assert review(of_members(1, 2)) == [Code(REMOVAL)]


def test_an_update_refuses_to_replace_that_voter(world):
    (refusal,) = review(with_third_member(), is_preview=False, **REPLACE_THIRD)
    assert not refusal.is_warning


@pytest.mark.parametrize("name", ["removal", "--replace"])
def test_a_silent_primary_causes_only_a_warning(world, name):
    make, run, _ = EDITS[name]
    world.machines[PRIMARY].is_down = True
    (warning,) = review(make(), **run)
    assert (warning.code, warning.is_warning) == (UNCHECKED, True)


@pytest.mark.parametrize("is_preview", [False, True])
def test_the_review_of_an_update_without_a_change_visits_no_server(world, is_preview):
    assert (review(edit(), is_preview=is_preview), world.visits) == ([], [])


def test_only_a_plain_removal_beside_a_patroni_with_hosts_is_guarded():
    def is_guarded(stack):
        return bool(find_guarded_removal(stack, *stack.clusters))

    removal = of_members(1, 2)
    assert is_guarded(removal)
    assert not is_guarded(edit(last={"lost": True}))
    assert not is_guarded(of_members(1, 2, clients=(replace(CLIENT, delivery=None),)))
    assert not is_guarded(with_plan(removal, restore=object()))
    assert not is_guarded(with_plan(removal, unfinished_destroy=UnfinishedDestroy((), ())))
    assert not is_guarded(in_run(removal, is_update=False))
