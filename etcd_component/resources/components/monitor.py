"""`Monitor`, the Pulumi component for the machine that monitors all clusters of a stack."""

import asyncio
import os
import time
from collections.abc import Coroutine, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, cast

import pulumi

from etcd_component.inventory import Configuration
from etcd_component.inventory.arguments.loading import load_monitor
from etcd_component.model import Monitor as Model
from etcd_component.model import resource_names, resource_types
from etcd_component.plan.monitor.build import plan_monitor
from etcd_component.resources.components import inputs
from etcd_component.resources.components.args import MonitorSettingsArgs
from etcd_component.resources.components.cluster import EtcdCluster
from etcd_component.resources.components.options import prepare_options
from etcd_component.resources.engine import run, sdk_check
from etcd_component.resources.guards import transport_guard
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.resources.steps.cluster_resources import ClusterResources
from etcd_component.resources.steps.monitor_resources import MonitorResources
from etcd_component.state import formats

_OUTPUTS: Final = ("monitor_url", "monitor_ca", "monitor_user", "monitor_password")


@dataclass(frozen=True, slots=True)
class MonitorArgs:
    """The arguments of `Monitor`.

    Args:
        monitor: `MonitorSettingsArgs` or an equivalent dict, whose values may be Outputs. Or the
            model of an inventory's monitor, from `ReviewedStack` or `load`.
        clusters: All clusters of the stack.
    """

    monitor: MonitorSettingsArgs | Mapping[str, Any] | Model
    clusters: Sequence[EtcdCluster]


class Monitor(pulumi.ComponentResource):
    """VictoriaMetrics and vmalert on a machine of their own.

    It is installed after the clusters, so that a monitor that fails delays none of them.

    Example:
        import pulumi
        from etcd_component import Monitor, MonitorArgs, MonitorSettingsArgs

        settings = MonitorSettingsArgs(host="10.10.10.20", listen="10.10.10.20:8428")
        monitor = Monitor("monitor", MonitorArgs(settings, clusters=[cluster]))
        pulumi.export("monitor_url", monitor.outputs["monitor_url"])

    `MonitorResources` registers the children: the Commands that install, configure and start both
    services, and a certificate and a password if other machines can connect.
    """

    outputs: dict[str, pulumi.Output[str]]
    """The values for a stack to export, by name. Each waits for the monitor."""

    _pending: asyncio.Future[Configuration] | None = None

    def __init__(
        self, name: str, args: MonitorArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        """Validate and register the monitor.

        Args:
            name: Must be `monitor`, because a preview's summary finds the component by that name.
            args: The monitor's settings, and the clusters to scrape.
            opts: Pulumi's resource options.

        Raises:
            pulumi.RunError: The settings are invalid, or the update is unsafe. Arguments are
                checked once they resolve, so their errors fail the program later.
            ValueError: `name` is not `monitor`.
        """
        if name != resource_names.MONITOR:
            raise ValueError(f"the resource of the monitor is named {name}: name it monitor")
        self._run = run.current()
        self._previous = self._run.previous
        if isinstance(args.monitor, Model):
            self._init_from_model(args.monitor, args.clusters, opts)
        else:
            self._init_from_arguments(args, opts)
        self.outputs = {key: self._output(index) for index, key in enumerate(_OUTPUTS)}

    def _init_from_model(
        self, model: Model, clusters: Sequence[EtcdCluster], opts: pulumi.ResourceOptions | None
    ) -> None:
        """Register the children now, unless a cluster still waits for its own arguments."""
        transport_guard.require_recorded(self._previous, model)
        self._register_component(opts)
        ready = [
            each.registered for each in clusters if isinstance(each.registered, ClusterResources)
        ]
        if len(ready) == len(clusters):
            self._register_children(model, ready, sources=[])
            return

        arguments = inputs.Inputs({}, self._run)

        async def register_later() -> Configuration:
            configuration = Configuration((), (), model)
            await self._review_and_register(configuration, await _children_of(clusters), arguments)
            return configuration

        self._start(arguments, register_later())

    def _init_from_arguments(self, args: MonitorArgs, opts: pulumi.ResourceOptions | None) -> None:
        """Register the children once the clusters and the Outputs in `args` have resolved."""
        self._register_component(opts)
        arguments = inputs.Inputs(args.monitor, self._run)

        async def register_later() -> Configuration:
            clusters = await _children_of(args.clusters)
            models = [cluster.model for cluster in clusters]
            load = partial(load_monitor, await arguments.resolve(), models, os.environ)
            offline = not self._run.capabilities.has_local_files
            configuration = await arguments.run_in_thread(
                lambda: load(previous=self._previous, offline=offline)
            )
            configuration = replace(configuration, exposed_places=tuple(arguments.exposed))
            transport_guard.require_recorded(self._previous, cast("Model", configuration.monitor))
            await self._review_and_register(configuration, clusters, arguments)
            return configuration

        self._start(arguments, register_later())

    def _start(
        self, arguments: inputs.Inputs, registration: Coroutine[Any, Any, Configuration]
    ) -> None:
        """Review and register in the background. A refusal lets the clusters' steps finish."""
        self._pending = arguments.start(resource_names.MONITOR, registration)
        self._run.finished.append(self)

    def _register_component(self, opts: pulumi.ResourceOptions | None) -> None:
        type_, name = resource_types.MONITOR, resource_names.MONITOR
        opts = prepare_options(self._run, type_, name, opts, has_inputs=True)
        self._is_retained = bool(opts.retain_on_delete)
        super().__init__(type_, name, None, opts)
        sdk_check.require_intercepted(self, self._run.capabilities)

    async def _review_and_register(
        self,
        configuration: Configuration,
        clusters: Sequence[ClusterResources],
        arguments: inputs.Inputs,
    ) -> None:
        # The resources in the component's `depends_on` may set up the machine. The URN resolves
        # after those resources, so wait for it before connecting.
        await self.urn.future()
        review = await arguments.run_in_thread(
            UpdateReview(configuration, words=arguments.word_message).perform
        )
        review.summarise_monitor([cluster.model for cluster in clusters])
        model = cast("Model", review.configuration.monitor)
        self._register_children(model, clusters, arguments.sources_of())
        review.check_logins(self.urn)

    def _register_children(
        self, model: Model, clusters: Sequence[ClusterResources], sources: Sequence[pulumi.Resource]
    ) -> None:
        """Register the children and the outputs. `sources` are the resources behind the Inputs."""
        models = [cluster.model for cluster in clusters]
        model = transport_guard.keep_transport_if_lost(self._previous, model)
        plan = plan_monitor(self._previous.monitor, model, models, time.time()).declared
        assert plan is not None
        self._values = MonitorResources(self, plan, clusters, sources).values
        node = resource_names.of_step(resource_names.monitor_on(model.node.address), "node")
        lost = [node] if model.lost else []
        options = {"retainOnDelete": [resource_names.MONITOR, *lost] if self._is_retained else lost}
        self.register_outputs({"format": formats.CURRENT, "url": model.url, "options": options})

    def _output(self, index: int) -> pulumi.Output[str]:
        """Return one of `MonitorResources.values` as an Output that depends on all children."""

        async def once_registered() -> Any:
            if self._pending and (await self._pending).placeholders:
                return pulumi.UNKNOWN
            return self._values[index]

        return inputs.output(once_registered(), self)


async def _children_of(clusters: Sequence[EtcdCluster]) -> list[ClusterResources]:
    """Wait until each cluster has registered its children, and return them."""
    registered = [cluster.registered for cluster in clusters]
    return [each if isinstance(each, ClusterResources) else await each for each in registered]
