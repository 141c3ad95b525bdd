"""When a delivery runs and what it waits for, with a fake engine in place of the whole program."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from unittest import mock

import pulumi
import pytest

from etcd_component.advice.message import DELIVERED
from etcd_component.model import Delivery
from etcd_component.model.login import Transport
from etcd_component.plan.delivery.types import CredentialRotations, DeliveryPlan
from etcd_component.render.client_files import ClientBundle
from etcd_component.resources.delivery import after_steps
from etcd_component.resources.engine.update_end import UpdateEnd
from etcd_component.shared.access.hold import Hold
from tests.unit.helpers.clients.simulated_servers import (
    HOSTS,
    MAIN,
    PASSWORD,
    PREFIX,
    PRIMARY,
    REPLICA,
    REVOCATION,
    Machine,
    World,
)
from tests.unit.helpers.program.recording import cluster, node

LATE = "10.10.20.12"
INCOMPLETE = replace(MAIN, delivery=replace(HOSTS, is_complete=False))
known = pulumi.Output.from_input


class Engine:
    """A whole update whose one step has succeeded without running. Tests change the attributes."""

    def __init__(self, monkeypatch):
        self.world, self.clients, self.servers = World(), (MAIN,), HOSTS
        self.password, self.owner, self.recorded = "old", "ours", {}
        self.is_preview = self.has_run = self.has_failed = self.are_servers_late = False
        self.has_operation = self.deletes_instances = self.expects_no_changes = False
        self.keeps_connections, self.root = True, "the stack"
        self.run, self.display = mock.Mock(failed=[], has_acted=False), mock.Mock()
        self.sdk, self.interceptor = mock.Mock(is_mocked=lambda: False), mock.Mock()
        self.run.invoked.line.is_on = lambda _: self.expects_no_changes
        for name, fake in {
            "run.current": lambda: self.run,
            "run.keeps_connections": lambda: self.keeps_connections,
            "pulumi.runtime.is_dry_run": lambda: self.is_preview,
            "pulumi.runtime.get_root_resource": lambda: self.root,
            "ordering.find_unfinished": lambda _: known(["a step"] if self.has_failed else []),
            "rerun_triggers.has_run": lambda _: asyncio.sleep(0, self.has_run),
            "sdk": self.sdk,
            "interceptor": self.interceptor,
            "display": self.display,
            "primaries": mock.Mock(),
            "HeldAccess": mock.Mock(),
            "Site": lambda *_: self.world.site,
            "_OUTPUTS_SECONDS": 0,
        }.items():
            monkeypatch.setattr(f"{after_steps.__name__}.{name}", fake)

    def update(self, *rotations):
        """Return the password in the outputs; None if it is unknown."""
        with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
            return runner.run(self._update(rotations))

    async def _update(self, rotations):
        plan = SimpleNamespace(
            delivery=DeliveryPlan(self.clients, CredentialRotations(rotations, 1)),
            previous=SimpleNamespace(deliveries=self.recorded),
            has_operation=self.has_operation,
            deletes_instances=self.deletes_instances,
            place="cluster etcd",
            adopting=None,
            joining=(),
            staying=(),
        )
        context = SimpleNamespace(
            plan=plan,
            cluster=cluster(1, clients=self.clients),
            owner=known(self.owner),
            root=SimpleNamespace(logins="root"),
        )
        bundle = ClientBundle("etcd", "main", "patroni", PREFIX, (), self.password, "ca", "a1", "k")
        bundles, password = {each.name: bundle for each in self.clients}, known(self.password)
        self._deliveries = deliveries = after_steps.Deliveries(
            context, [mock.Mock()], self._servers, lambda: bundles, {"main": password}, ()
        )
        await deliveries.done.future()
        accepted = await deliveries.accepted_password("main", password).future()
        # The SDK would report a cancelled Output at the end of a later test's program.
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})
        return accepted

    async def _servers(self):
        if self.are_servers_late:
            await self._deliveries.left.future()
        for _ in range(10):  # This outlasts a timeout of 0.
            await asyncio.sleep(0)
        return {each.name: self.servers for each in self.clients}

    def add_server(self):
        """Let `hosts` resolve to one more server, whose Patroni has no key yet."""
        reading = self.world.read()
        self.world.machines[LATE], self.world.read = Machine(("main", "none")), lambda: reading
        self.servers = Delivery((*HOSTS.servers, node(LATE)))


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
