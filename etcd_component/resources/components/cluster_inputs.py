"""Turn a cluster's arguments, which may be Outputs, into its validated and reviewed model.

The review is the phase that compares an update with the state and the machines, and refuses it if
it is unsafe. A preview does not know every Output, so it validates and reviews with an assumed
value for each unknown Output. Whatever depends on such a value is reported as unknown.
"""

import os
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any

import pulumi

from etcd_component.inventory import Configuration
from etcd_component.inventory.arguments.assumptions import is_left_open
from etcd_component.inventory.arguments.loading import load_arguments, load_servers
from etcd_component.inventory.arguments.open_values import merge_placeholders
from etcd_component.model import Cluster, Delivery
from etcd_component.resources.components.inputs import Inputs
from etcd_component.resources.components.options import apply_protect
from etcd_component.resources.components.stack_settings import unread_settings
from etcd_component.resources.engine.run import EngineRun
from etcd_component.resources.guards import transport_guard
from etcd_component.resources.messages import display
from etcd_component.resources.review import machines
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.resources.steps.instance import Sources


class ClusterInputs(Inputs):
    """The arguments of one cluster. Await `review` before calling any other method."""

    _values: Mapping[str, Any]
    _configuration: Configuration

    def __init__(self, run: EngineRun, name: str, args: object, *, protect: bool) -> None:
        super().__init__(args, run)
        self._run, self._name, self._protect = run, name, protect

    async def review(self, component: pulumi.Resource) -> tuple[Cluster, UpdateReview]:
        """Wait for the Inputs, validate them, and return the model to register with its review.

        Raises InvalidInventory or RunError.
        """
        self._values = await self.resolve()
        # The resources in the component's `depends_on` may set up the machines. The URN resolves
        # after those resources, so wait for it before connecting.
        await component.urn.future()
        load = partial(self._load, unread_settings(self._run))
        assumed = await self.run_in_thread(load)
        transport_guard.require_recorded(self._run.previous, assumed.clusters[0])
        configuration = await machines.add_resource_ids(assumed, self, self._node_paths())
        review = await self.run_in_thread(
            UpdateReview(configuration, words=self.word_message).perform
        )
        self._configuration = review.configuration
        if any(map(is_left_open, assumed.unknown)):
            # Pulumi would show an assumed value as certain. So load the model again with
            # placeholders, which are marked strings that the children send to Pulumi as unknown
            # values.
            with_placeholders = await self.run_in_thread(partial(load, for_resources=True))
            self._configuration = merge_placeholders(
                review.configuration, assumed, with_placeholders
            )
        return self._configuration.clusters[0], review

    def _load(self, settings: Mapping[str, Any], *, for_resources: bool = False) -> Configuration:
        configuration = load_arguments(
            self._name,
            self._values,
            os.environ,
            previous=self._run.previous,
            offline=not self.capabilities.has_local_files,
            get=settings.get,
            for_resources=for_resources,
        )
        clusters = (apply_protect(each, protect=self._protect) for each in configuration.clusters)
        return replace(configuration, clusters=tuple(clusters), exposed_places=tuple(self.exposed))

    def _node_paths(self) -> dict[int, str]:
        """Return the path of each node in the arguments, such as `nodes[0]`, by its `seq`."""
        return {int(node["seq"]): f"nodes[{at}]" for at, node in enumerate(self._values["nodes"])}

    def instance_sources(self) -> dict[str, Sources]:
        """Return the resources that each instance takes its Inputs from, by instance name.

        The instance depends on them, so that its member leaves before its machine is deleted.
        """
        return {
            f"{self._name}-{seq}": Sources(self.sources_of(path), self.is_output(f"{path}.address"))
            for seq, path in self._node_paths().items()
        }

    async def client_servers(self) -> dict[str, Delivery]:
        """Wait for each client's `hosts`, which may depend on the cluster, and validate them."""
        clients = dict(self._values["clients"])
        for name, hosts in (await self.resolve_hosts()).items():
            clients[name] = {**clients[name], "hosts": hosts}
        model, values = self._configuration.clusters[0], {**self._values, "clients": clients}
        previous, offline = self._run.previous, not self.capabilities.has_local_files
        deliveries, warnings = await self.run_in_thread(
            lambda: load_servers(model, values, os.environ, previous=previous, offline=offline)
        )
        for warning in sorted({*warnings} - {*self._configuration.warnings}):
            display.warn(self.without_secrets(warning))
        return deliveries

    def is_unknown(self, attribute: str) -> bool:
        """Return whether an attribute of the cluster may depend on a value that was only assumed.

        A member's recorded address counts as certain: it only changes if its machine moves.
        """
        placeholders = self._configuration.placeholders
        if any(path.endswith(".address") for path in placeholders):
            return True
        if attribute == "monitoring" and any(path.endswith("zone") for path in placeholders):
            return True
        affects_credentials = any(
            not path.startswith(("nodes", "ssh", "backup", "cert_names", "archive_url", "proxy"))
            for path in self._configuration.unknown
            if not path.endswith("zone")
        )
        return affects_credentials and attribute not in {"endpoints", "client_urls", "members"}
