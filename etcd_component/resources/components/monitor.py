"""The monitor is one machine that watches all clusters of the stack."""

import asyncio
import os
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, cast

import pulumi

from etcd_component.advice.text import in_argument_terms
from etcd_component.inventory import Configuration
from etcd_component.inventory.arguments.loading import load_monitor
from etcd_component.model import Monitor as Model
from etcd_component.model import deprecated, resource_names, resource_types
from etcd_component.plan.monitor.build import plan_monitor
from etcd_component.resources import sdk
from etcd_component.resources.components import inputs
from etcd_component.resources.components.args import MonitorSettingsArgs
from etcd_component.resources.components.cluster import EtcdCluster
from etcd_component.resources.engine import run, sdk_check
from etcd_component.resources.engine.placeholders import leave_secrets_open, mask_inputs
from etcd_component.resources.guards import transport_guard, urn_check
from etcd_component.resources.messages import display
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.resources.steps.cluster_resources import ClusterResources
from etcd_component.resources.steps.monitor_resources import MonitorResources
from etcd_component.state import formats


@dataclass(frozen=True, slots=True)
class MonitorArgs:
    """A monitor takes its settings and all clusters of the stack."""

    monitor: MonitorSettingsArgs | Mapping[str, Any] | Model
    clusters: Sequence[EtcdCluster]


class Monitor(pulumi.ComponentResource):
    """VictoriaMetrics and vmalert on a machine of their own.

    It is installed after the clusters, so that a monitor that fails delays none of them.
    """

    @deprecated.monitor_call(display.warn, MonitorArgs)
    def __init__(
        self, name: str, args: MonitorArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        """Install and start the monitor.

        Raises ValueError unless `name` is `monitor`: a preview's summary finds it by that name.
        """
        if name != resource_names.MONITOR:
            raise ValueError(f"the resource of the monitor is named {name}: name it monitor")
        self._previous = run.current().previous
        if isinstance(args.monitor, Model):
            transport_guard.require_recorded(self._previous, args.monitor)
        run.current().has_prerequisites |= bool(opts and opts.depends_on)
        opts = urn_check.same_place(self._previous, resource_types.MONITOR, name, opts)
        opts = opts.merge(pulumi.ResourceOptions(transformations=[mask_inputs, leave_secrets_open]))
        super().__init__(resource_types.MONITOR, name, None, opts)
        sdk_check.require_intercepted(self)
        self._is_retained = bool(opts.retain_on_delete)
        self._sources: list[pulumi.Resource] = []
        self._pending: asyncio.Future[Configuration] | None = None
        clusters = [cluster.registered for cluster in args.clusters]
        ready = [each for each in clusters if isinstance(each, ClusterResources)]
        if isinstance(args.monitor, Model) and ready == clusters:
            self._install(name, args.monitor, ready)
        else:
            arguments = inputs.Inputs({} if isinstance(args.monitor, Model) else args.monitor)
            self._pending = arguments.start(name, self._register(name, args, arguments))

    async def _register(
        self, name: str, args: MonitorArgs, arguments: inputs.Inputs
    ) -> Configuration:
        clusters = [
            each if isinstance(each, ClusterResources) else await each
            for each in [cluster.registered for cluster in args.clusters]
        ]
        models = [cluster.model for cluster in clusters]
        if isinstance(args.monitor, Model):
            configuration = Configuration((), (), args.monitor)
        else:
            load = partial(load_monitor, await arguments.resolve(), models, os.environ)
            configuration = await inputs.in_thread(
                lambda: load(previous=self._previous, offline=sdk.is_mocked())
            )
            self._sources = arguments.needed_by()
            transport_guard.require_recorded(self._previous, cast("Model", configuration.monitor))
        await self.urn.future()
        review = await inputs.in_thread(
            UpdateReview(configuration, words=in_argument_terms).perform
        )
        review.summarise_monitor(models)
        self._install(name, cast("Model", review.configuration.monitor), clusters)
        review.check_logins(self.urn)
        return configuration

    def _install(self, name: str, model: Model, clusters: Sequence[ClusterResources]) -> None:
        models = [cluster.model for cluster in clusters]
        model = transport_guard.as_recorded_if_lost(self._previous, model)
        plan = plan_monitor(self._previous.monitor, model, models, time.time()).declared
        assert plan is not None
        self._values = MonitorResources(self, plan, clusters, self._sources).values
        node = resource_names.of_step(resource_names.monitor_on(model.node.address), "node")
        lost = [node] if model.lost else []
        options = {"retainOnDelete": [name, *lost] if self._is_retained else lost}
        self.register_outputs({"format": formats.CURRENT, "url": model.url, "options": options})

    @property
    def outputs(self) -> dict[str, str | pulumi.Output[str]]:
        """Return what a stack exports for its monitor; the password is secret."""
        names = ("monitor_url", "monitor_ca", "monitor_user", "monitor_password")
        pending = self._pending
        if pending is None:
            return dict(zip(names, self._values, strict=True))

        async def value(index: int) -> Any:
            return pulumi.UNKNOWN if (await pending).placeholders else self._values[index]

        return {name: inputs.output(value(index), self) for index, name in enumerate(names)}
