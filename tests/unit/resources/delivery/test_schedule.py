"""When a delivery runs and what it waits for, with a fake engine in place of the whole program."""

from dataclasses import replace
from unittest import mock

import pulumi
import pytest

from etcd_component.advice.message import DELIVERED
from etcd_component.model import Delivery
from etcd_component.model.login import Transport
from etcd_component.resources.engine.update_end import UpdateEnd
from etcd_component.shared.access.hold import Hold
from tests.unit.helpers.clients.simulated_servers import (
    HOSTS,
    MAIN,
    PASSWORD,
    PRIMARY,
    REPLICA,
    REVOCATION,
)
from tests.unit.resources.delivery.scheduling import LATE, Engine

INCOMPLETE = replace(MAIN, delivery=replace(HOSTS, is_complete=False))


@pytest.fixture
def engine(monkeypatch):
    return Engine(monkeypatch)


def test_a_preview_leaves_only_a_held_password_unknown(engine):
    engine.is_preview = True
    assert engine.update(PASSWORD) is None
    assert engine.update(REVOCATION) == "old"
    assert not engine.world.visits


def test_the_outputs_have_the_declared_password_if_no_other_is_known(engine):
    engine.world.failing = {"outdated"}
    assert engine.update(replace(PASSWORD, passwords=())) == "old"


def test_a_rotation_ends_although_no_client_has_hosts_any_more(engine):
    engine.clients = ()
    engine.update(replace(REVOCATION, successors=()))
    assert (engine.world.changes, engine.run.has_acted) == (["release"], True)


def test_a_written_file_is_reported_and_counts_as_a_change(engine):
    engine.update()
    assert not engine.run.has_acted
    assert not engine.display.summary.called
    engine.world.machines[REPLICA].certificate = "older"
    engine.update()
    assert engine.run.has_acted
    engine.display.summary.assert_called_once_with(
        f"Client main: delivered its files to {REPLICA}.", code=DELIVERED
    )


@pytest.mark.parametrize(
    ("login", "situation", "rotations", "count"),
    [
        ({}, {}, (), 2),
        ({"transport": Transport.BUILTIN}, {}, (), 0),
        ({"obstacle": ("no key", "add one")}, {}, (), 0),
        ({"first_use": True, "host_key": None}, {}, (), 0),
        ({}, {"keeps_connections": False}, (), 0),
        ({}, {"has_operation": True}, (), 0),
        ({}, {}, (REVOCATION,), 0),
    ],
)
def test_only_a_plain_update_connects_early(engine, login, situation, rotations, count):
    fields = {"transport": Transport.OPENSSH, **login}
    engine.servers = HOSTS.with_each_server(lambda s: replace(s, login=replace(s.login, **fields)))
    vars(engine).update(situation)
    engine.update(*rotations)
    assert engine.run.connections.hold.call_count == count


def test_a_refresh_or_a_destroy_neither_delivers_nor_warns(engine):
    engine.run.invoked.line.is_update = engine.run.invoked.line.is_whole_update = False
    engine.update(PASSWORD)
    assert not engine.world.visits
    assert not engine.display.warn.called


@pytest.mark.parametrize(
    "situation", [{"has_failed": True}, {"owner": None}, {"owner": pulumi.UNKNOWN}]
)
def test_an_incomplete_update_only_warns(engine, situation):
    vars(engine).update(situation, has_run=True)
    engine.update()
    assert not engine.world.visits
    assert "limited or incomplete" in engine.display.warn.call_args.args[0]


@pytest.mark.parametrize("has_run", [False, True])
def test_an_update_that_expects_no_changes_delivers_only_after_one(engine, has_run):
    engine.expects_no_changes, engine.has_run = True, has_run
    engine.update()
    assert bool(engine.world.visits) == has_run


@pytest.mark.parametrize(
    ("deletes", "root", "rotations"),
    [(False, "the stack", ()), (True, None, ()), (True, "the stack", (REVOCATION,))],
    ids=["no deletion", "another language", "a rotation"],
)
def test_these_deliveries_end_before_the_deletions_begin(engine, deletes, root, rotations):
    engine.deletes_instances, engine.root = deletes, root
    engine.update(*rotations)
    assert engine.world.visits
    assert not engine.interceptor.update_end.called


def test_any_other_delivery_ends_with_the_deletions(engine):
    engine.deletes_instances = True
    engine.interceptor.update_end.return_value = end = UpdateEnd()
    engine.update()
    assert engine.interceptor.update_end.called
    end.run(lambda: None)
    assert {*engine.world.visits} == {PRIMARY, REPLICA}


def test_a_revocation_waits_for_the_outputs_in_hosts(engine):
    engine.clients = (INCOMPLETE,)
    engine.update(REVOCATION)
    assert not engine.display.warn.called


def test_a_new_password_waits_for_the_logins_of_declared_servers(engine):
    engine.password = "new"
    engine.add_server()
    engine.world.machines[LATE].is_down = True
    assert engine.update(PASSWORD) == "old"


@pytest.fixture
def late(engine):
    """An update of the password, on which the Outputs in `hosts` depend."""
    engine.clients, engine.password, engine.are_servers_late = (INCOMPLETE,), "new", True
    return engine


def test_a_late_server_gets_the_old_password_if_no_update_has_known_all_servers(late):
    late.recorded = {"main": INCOMPLETE.delivery}
    late.add_server()
    assert late.update(PASSWORD) == "old"
    assert late.world.machines[LATE].stored == ("main", "old")
    assert PRIMARY not in late.world.visits[4:]


def test_a_server_that_was_silent_is_tried_again_with_the_late_ones(late):
    late.world.machines[REPLICA].is_down = True
    late.update(PASSWORD)
    assert late.world.visits.count(REPLICA) == 2


def test_late_servers_are_visited_although_the_held_password_is_unknown(late):
    late.world.failing = {"outdated"}
    late.update(replace(PASSWORD, passwords=()))
    assert {*late.world.visits} == {PRIMARY, REPLICA}


def test_the_late_servers_of_another_client_hold_up_no_password(late):
    late.clients = MAIN, replace(MAIN, name="other", delivery=Delivery(is_complete=False))
    assert late.update(PASSWORD) == "new"


def test_a_late_server_gets_no_held_password_of_a_user_that_is_being_removed(late):
    late.clients = INCOMPLETE, replace(INCOMPLETE, name="other")
    late.add_server()
    late.world.visit = visit = mock.Mock(wraps=late.world.visit)
    removed = replace(PASSWORD, client="other", hold=Hold(("other",)), successors=("other",))
    late.update(PASSWORD, removed)
    requests = (each for call in visit.call_args_list for each in call.args[1])
    assert {each.password for each in requests if each.client == "other"} == {"new"}
