"""A fake engine, which runs a delivery without the whole program."""

import asyncio
from types import SimpleNamespace
from unittest import mock

import pulumi

from etcd_component.model import Delivery
from etcd_component.plan.delivery.types import CredentialRotations, DeliveryPlan
from etcd_component.render.client_files import ClientBundle
from etcd_component.resources.delivery import after_steps
from tests.unit.helpers.clients.simulated_servers import (
    HOSTS,
    MAIN,
    PREFIX,
    Machine,
    World,
)
from tests.unit.helpers.program.real_run import real_capabilities
from tests.unit.helpers.program.recording import cluster, node

LATE = "10.10.20.12"
known = pulumi.Output.from_input


class Engine:
    """A whole update whose one step has succeeded without running. Tests change the attributes."""

    def __init__(self, monkeypatch):
        self.world, self.clients, self.servers = World(), (MAIN,), HOSTS
        self.password, self.owner, self.recorded = "old", "ours", {}
        self.certificate, self.patroni = "a1", None
        self.is_preview = self.has_run = self.has_failed = self.are_servers_late = False
        self.has_operation = self.deletes_instances = self.expects_no_changes = False
        self.keeps_connections, self.root = True, "the stack"
        self.run, self.display = mock.Mock(failed=[], has_acted=False), mock.Mock()
        self.interceptor = mock.Mock()
        self.run.invoked.line.is_on = lambda _: self.expects_no_changes
        for name, fake in {
            "run.current": lambda: self.run,
            "run.keeps_connections": lambda: self.keeps_connections,
            "pulumi.runtime.is_dry_run": lambda: self.is_preview,
            "pulumi.runtime.get_root_resource": lambda: self.root,
            "ordering.find_unfinished": lambda _: known(["a step"] if self.has_failed else []),
            "rerun_triggers.has_run": lambda _: asyncio.sleep(0, self.has_run),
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
        revoked = frozenset({"a1"} - {self.certificate})
        users = frozenset(each.name for each in self.clients)
        plan = SimpleNamespace(
            delivery=DeliveryPlan(self.clients, CredentialRotations(rotations, 1), revoked, users),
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
            capabilities=real_capabilities(is_preview=self.is_preview),
            patroni=self.patroni,
            child_options=None,
            cluster=cluster(1, clients=self.clients),
            owner=known(self.owner),
            root=SimpleNamespace(logins="root"),
        )
        bundle = ClientBundle(
            "etcd", "main", "patroni", PREFIX, (), self.password, "ca", self.certificate, "k"
        )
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
