"""Which updates end Patroni's tokens, and so try its login first."""

from dataclasses import replace

import pytest

from etcd_component.model import Restore, User
from etcd_component.plan.delivery import login_verdicts, tokens
from etcd_component.plan.pki.types import ExpiredCa
from etcd_component.plan.types import MovePlan
from etcd_component.state.records.stack import ResourceRecord
from tests.unit.helpers.clients.simulated_servers import (
    PRIMARY,
)
from tests.unit.helpers.plan.checking import in_run
from tests.unit.resources.delivery.logins import (
    CLIENT,
    QUOTA,
    RESTART,
    RIGHT,
    SIGNED,
    UNCHECKED,
    WRONG,
    adopting,
    edit,
    review,
    signed,
    with_access,
    with_plan,
    with_previous,
    world,
)

__all__ = ["world"]


@pytest.mark.parametrize(
    "changes",
    [
        RESTART,
        QUOTA,
        {"size": 2},
        {"last": {"repair": 1}},
        {"last": {"rejoin": 1}},
        {"auth_token": "jwt"},
        {"ca_trusted": (1, 2), "ca_signing": 1},
        RESTART | {"accept_demotion": ("main",)},
        RESTART | {"clients": (replace(CLIENT, password="new"),)},
        RESTART | {"clients": (replace(CLIENT, name="next"),)},
        RESTART | {"last": {"lost": True}},
    ],
)
def test_only_the_wrong_login_is_mended_and_no_user_changes(world, changes):
    assert review(edit(**changes)) == []
    assert (world.logins, world.changes) == ({RIGHT}, ["write", f"reload {PRIMARY}"])


@pytest.mark.parametrize(
    "fields",
    [
        {"repeats_rollout": True},
        {"starts_early": True},
        {"move": MovePlan(begins=False, is_pending=True, expects_data_from="")},
    ],
)
def test_a_reverted_rollout_and_a_move_restart_too(world, fields):
    members = (stack := edit()).clusters[0].members
    again = {name: replace(each, **fields) for name, each in members.items()}
    assert (review(with_plan(stack, members=again)), world.logins) == ([], {RIGHT})


@pytest.mark.parametrize(("step", "login"), [("member", RIGHT), ("config", WRONG)])
def test_a_member_that_pulumi_replaces_stops_too(world, step, login):
    stack = in_run(edit(), replaced=(f"**::etcd-2-{step}",))
    member = ResourceRecord("urn::etcd-2-member", "Command", membership_of="etcd-2")
    stack = replace(stack, previous=replace(stack.previous, resources=(member,)))
    assert (review(stack), world.primary.loaded) == ([], login)


@pytest.mark.parametrize("kind", ["simple", "jwt"])
@pytest.mark.parametrize(
    "changes",
    [
        {"users": (*SIGNED["users"], User("new", ()))},
        {"clients": (replace(CLIENT, password="new"),)},
        {"clients": (replace(CLIENT, name="next"),)},
        {"root_password": None, "root_password_generation": 2},
    ],
)
def test_a_change_of_any_user_may_end_either_kind_of_token(world, kind, changes):
    change = signed if kind == "jwt" else edit
    assert (review(change(**changes)), world.logins) == ([], {RIGHT})


@pytest.mark.parametrize(
    ("changes", "run"),
    [
        ({}, {}),
        ({"size": 4}, {}),
        (RESTART, {"is_update": False}),
        (RESTART, {"is_limited": True, "targets": ("**::dns-*", "**::etcd-b-1-rollout")}),
    ],
)
def test_a_run_that_ends_no_token_asks_nobody(world, changes, run):
    assert (review(in_run(edit(**changes), **run)), world.visits) == ([], [])


def test_the_restore_of_a_paused_cluster_that_takes_writes_ends_tokens(world):
    (scope,) = world.keys.reading.scopes
    servers = tuple(replace(each, is_paused=True) for each in scope.servers)
    paused = replace(scope, is_paused=True, servers=servers)
    world.keys = replace(world.keys, reading=replace(world.keys.reading, scopes=(paused,)))
    assert (review(edit(restore=Restore(1, "latest"))), world.logins) == ([], {RIGHT})


def test_the_restore_of_a_full_cluster_waits_for_no_server_and_says_so(world):
    world.keys = replace(world.keys, alarms={"NOSPACE"})
    found = review(edit(restore=Restore(1, "latest"), **RESTART))
    assert (found, world.visits) == (UNCHECKED, [])
    assert "demotes its primary" not in str(*found)


def test_neither_does_an_expired_ca(world):
    stack = edit(**RESTART)
    pki = replace(stack.clusters[0].pki, expired_ca=ExpiredCa(is_postdated=False, is_replaced=True))
    assert (review(with_plan(stack, pki=pki)), world.visits) == (UNCHECKED, [])


def test_an_adoption_ends_tokens_also_after_its_last_member(world):
    stack = with_plan(adopting(), members=edit().clusters[0].members)
    assert (review(stack), world.logins) == ([], {RIGHT})


@pytest.mark.parametrize(("target", "loaded"), [("etcd-1-rollout", RIGHT), ("etcd-3-*", WRONG)])
def test_a_limited_run_mends_if_it_reaches_a_serving_voter(world, target, loaded):
    world.down = {"etcd-3"}
    found = review(in_run(edit(**RESTART), is_limited=True, targets=(f"**::{target}",)))
    assert (found, world.primary.loaded) == ([], loaded)


def test_an_unchanged_cluster_with_signed_tokens_asks_nobody(world):
    assert (review(signed()), world.visits) == ([], [])


@pytest.mark.parametrize("user", ["app", "tool"])
def test_a_password_that_an_interrupted_update_has_only_recorded_ends_signed_tokens(world, user):
    applied = (stack := signed()).clusters[0].previous.access.applied_passwords
    stack = with_access(stack, applied_passwords={**applied, user: "previous"})
    assert (review(stack), world.logins) == ([], {RIGHT})


@pytest.mark.parametrize(
    ("step", "login"), [("user-app", RIGHT), ("role-main", RIGHT), ("b-user-app", WRONG)]
)
def test_a_user_or_role_that_pulumi_replaces_ends_signed_tokens(world, step, login):
    stack = in_run(signed(), replaced=(f"**::etcd-{step}",))
    resource = ResourceRecord(f"urn::etcd-{step}", "Command")
    stack = replace(stack, previous=replace(stack.previous, resources=(resource,)))
    assert (review(stack), world.primary.loaded) == ([], login)
    assert tokens.begins_user_change(stack, *stack.clusters) == (login == RIGHT)


@pytest.mark.parametrize("is_half_done", [False, True])
def test_finishing_an_edit_of_users_begins_no_change(monkeypatch, is_half_done):
    stack = edit(users=(User("app", ()),))
    monkeypatch.setattr(tokens, "finishes_edit", lambda _: is_half_done)
    assert tokens.changes_users(stack, *stack.clusters)
    assert tokens.begins_user_change(stack, *stack.clusters) != is_half_done


@pytest.mark.parametrize("field", ["abandoned_restore", "unfinished_destroy"])
def test_a_rescue_that_restarts_no_member_predicts_no_demotion(world, field):
    assert (found := review(with_plan(edit(), **{field: 1})), world.visits) == (UNCHECKED, [])
    assert "demotes its primary" not in str(*found)


def test_a_client_of_another_kind_is_not_checked(world):
    stack = edit(**RESTART, clients=(replace(CLIENT, kind="vip-manager"),))
    declared = {**stack.clusters[0].previous.declared, "clients": {"main": "vip-manager"}}
    assert (review(with_previous(stack, declared=declared)), world.visits) == ([], [])


@pytest.mark.parametrize(("has_hosts", "has_keys"), [(True, True), (False, True), (True, False)])
def test_a_former_patroni_is_checked_only_if_it_had_hosts_and_keys(has_hosts, has_keys):
    previous = (stack := edit(clients=())).clusters[0].previous
    stack = with_previous(
        stack,
        deliveries=previous.deliveries if has_hosts else {},
        declared=previous.declared if has_keys else {**previous.declared, "roles": {}},
    )
    expected = [CLIENT.permission.key] if has_hosts and has_keys else []
    assert login_verdicts.prefixes(stack.clusters[0]) == expected


def test_a_member_without_a_recorded_rollout_may_restart(world):
    records = (stack := edit()).clusters[0].previous.instances
    records = {**records, "etcd-3": replace(records["etcd-3"], rollout=None)}
    assert (review(with_previous(stack, instances=records)), world.logins) == ([], {RIGHT})


def test_an_interrupted_repair_may_still_restart_its_member(world):
    members = (stack := edit(last={"repair": 1})).clusters[0].members
    claimed = replace(members["etcd-3"], repairs=False, starts_early=False)
    stack = with_plan(stack, members={**members, "etcd-3": claimed})
    assert (review(stack), world.logins) == ([], {RIGHT})
