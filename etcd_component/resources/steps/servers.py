"""Resolve the servers that run a cluster's clients, and record them in the state.

A client's `hosts` may be Outputs that resolve only after the cluster's steps. A `Delivery`
describes the servers that get one client's files.
"""

import asyncio
import threading
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from typing import TypeAlias

import pulumi

from etcd_component.advice.text import Text
from etcd_component.inventory.checks import delivery_clashes
from etcd_component.model import (
    Cluster,
    Delivery,
    Node,
    resource_names,
    resource_types,
    stored_servers,
    unnamed_keys,
)
from etcd_component.resources.engine import run
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.messages import display
from etcd_component.shared.io.parallel import for_each
from etcd_component.ssh.connections import server_logins

LateServers: TypeAlias = Callable[[], Awaitable[dict[str, Delivery]]]
"""A function that waits for the Outputs in `hosts`, and returns the deliveries of all clients."""


class Servers:
    """The servers of one cluster's clients. Nothing is registered if no client has `hosts`.

    The record of the servers is the output of a component without children, so no resource waits
    for it.
    """

    def __init__(
        self,
        parent: pulumi.Resource,
        cluster: Cluster,
        recorded: Mapping[str, Delivery],
        late: LateServers | None = None,
        *,
        waits_for_boot: bool = False,
    ) -> None:
        """Start to resolve the servers, and register their record.

        With `waits_for_boot`, wait for new servers that come from Outputs and may still be booting.
        """
        self._cluster, self._recorded, self._run = cluster, recorded, run.current()
        self._waits_for_boot = waits_for_boot
        self._resolved: asyncio.Future[dict[str, Delivery]] | None = None
        if not cluster.settings.deliveries:
            return
        opts = pulumi.ResourceOptions(parent=parent, protect=False)
        name = resource_names.servers(cluster.name)
        component = pulumi.ComponentResource(resource_types.SERVERS, name, None, opts)
        self._resolved = asyncio.ensure_future(self._resolve(component, late))
        component.register_outputs(
            {stored_servers.OUTPUT: pulumi.Output.from_input(self._record())}
        )

    async def await_deliveries(self) -> dict[str, Delivery]:
        """Return the deliveries by client. A delivery with an unknown host is incomplete.

        The Outputs in `hosts` may depend on the cluster's own outputs, which therefore must not
        wait for this method.
        """
        return await self._resolved if self._resolved else {}

    @property
    def _connects(self) -> bool:
        return self._run.capabilities.changes_machines and self._run.invoked.line.is_whole_update

    async def _resolve(
        self, component: pulumi.Resource, late: LateServers | None
    ) -> dict[str, Delivery]:
        deliveries = self._cluster.settings.deliveries
        if late and not all(each.is_complete for each in deliveries.values()):
            deliveries = self._without_clashes(await late())
        if not self._connects:
            return deliveries
        # Wait for the cluster's dependencies, which may set up the logins.
        await component.urn.future()
        return await asyncio.to_thread(self._complete_logins, deliveries)

    def _without_clashes(self, deliveries: dict[str, Delivery]) -> dict[str, Delivery]:
        """Omit, with a warning, each server from an Output whose files clash with other files.

        The checks before the update refuse such a clash, but these servers were not known then.
        """
        settings = self._cluster.settings
        cluster = replace(self._cluster, settings=settings.with_deliveries(deliveries))
        declarations = self._run.state(Declarations)
        declarations.set_model(cluster)
        for clash in delivery_clashes.find(cluster, declarations.models):
            if not settings.deliveries[clash.client].is_complete:
                display.warn(
                    f"{clash.client} gets no files: " + clash.problem + ". Fix: " + clash.fix
                )
                delivery = deliveries[clash.client]
                others = tuple(each for each in delivery.servers if each != clash.server)
                deliveries[clash.client] = replace(delivery, servers=others, is_complete=False)
        return deliveries

    def _complete_logins(self, deliveries: Mapping[str, Delivery]) -> dict[str, Delivery]:
        declared = self._cluster.settings.deliveries
        recorded = [server for each in self._recorded.values() for server in each.servers]
        known = [*(each.node for each in self._cluster.present), *recorded]
        listed = (server for each in declared.values() for server in each.servers)
        running = {each.address for each in (*known, *listed)}
        stop = threading.Event()
        self._run.clean_ups.append(stop.set)

        def settle(server: Node) -> Node:
            may_boot = self._waits_for_boot and server.address not in running
            if may_boot:
                display.progress(f"waiting for the new server {server.address}")
            logins = (each.login for each in known)
            return server_logins.resolve_keys(server, logins, directory, stop, may_boot=may_boot)

        servers = [*{server for each in deliveries.values() for server in each.servers}]
        with self._run.key_directory("etcd-servers-") as directory:
            found = dict(zip(servers, for_each(settle, servers), strict=True))
        return {name: each.with_each_server(found.__getitem__) for name, each in deliveries.items()}

    async def _record(self) -> object:
        deliveries = await self.await_deliveries()
        if pulumi.runtime.is_dry_run():
            # The update may learn host keys, so a saved plan must leave the record unknown.
            return pulumi.UNKNOWN
        record = {
            name: each.assuming(self._recorded.get(name)) for name, each in deliveries.items()
        }
        # An update that skips its servers, as with `--target`, keeps their previous record.
        skips_servers = self._run.capabilities.has_machines and not self._connects
        lasting = self._recorded if skips_servers else record
        storable = self._without_unnamed_keys(lasting)
        return pulumi.Output.secret(stored_servers.encode(storable, self._cluster.terms))

    def _without_unnamed_keys(self, deliveries: Mapping[str, Delivery]) -> dict[str, Delivery]:
        """Replace each key that must stay out of the state by the recorded key or the agent.

        The review refuses such a key, except for servers that it cannot know yet.
        The update is under way by now, so those servers still get their files.
        """
        servers = [server for each in deliveries.values() for server in each.servers]
        for key in unnamed_keys.find(server.login for server in servers):
            display.warn(
                Text(
                    "the state does not get your private SSH key {file}, so"
                    " {etcd-cluster:status} may not reach the servers of clients. Fix: {fix}",
                    file=key.file,
                    fix=key.remedy(),
                )
            )
        recorded = {
            server.address: server.login
            for each in self._recorded.values()
            for server in each.servers
        }

        def storable(server: Node) -> Node:
            login = unnamed_keys.omit(server.login, recorded.get(server.address))
            return replace(server, login=login)

        return {name: each.with_each_server(storable) for name, each in deliveries.items()}
