"""The component `EtcdCluster` runs one etcd cluster."""

import asyncio
import os
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Any, cast

import pulumi

from etcd_component.advice.terms import Terms
from etcd_component.advice.text import in_argument_terms
from etcd_component.inventory import Configuration
from etcd_component.inventory.arguments.assumptions import is_left_open
from etcd_component.inventory.arguments.loading import load_arguments, load_servers
from etcd_component.inventory.arguments.open_values import left_open
from etcd_component.inventory.checks import delivery_clashes
from etcd_component.model import (
    Cluster,
    Delivery,
    InvalidInventory,
    deprecated,
    resource_names,
    resource_types,
)
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.plan.build import plan_cluster
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources import sdk
from etcd_component.resources.components import inputs
from etcd_component.resources.components.attributes import (
    OUTPUTS,
    Always,
    Args_co,
    Attribute,
    MadeFrom,
)
from etcd_component.resources.components.output_types import (
    ArgumentExports,
    BundlesOutput,
    DocumentOutput,
    KeyPair,
    KeyPairOutput,
    ListOutput,
    MapOutput,
    ModelExports,
    PasswordsOutput,
    TextOutput,
    exportable,
)
from etcd_component.resources.components.stack_settings import unread_settings
from etcd_component.resources.engine import run, sdk_check
from etcd_component.resources.engine.placeholders import (
    derived,
    leave_secrets_open,
    mask_inputs,
    masked,
)
from etcd_component.resources.guards import deletion_barrier, transport_guard, urn_check
from etcd_component.resources.messages import display
from etcd_component.resources.review import machines
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.resources.steps import rotation_record
from etcd_component.resources.steps.cluster_resources import ClusterResources
from etcd_component.resources.steps.instance import Sources
from etcd_component.resources.steps.pki import Identity
from etcd_component.resources.steps.servers import LateServers, Servers
from etcd_component.state import formats


class EtcdCluster(pulumi.ComponentResource, MadeFrom[Args_co]):
    """An etcd cluster on Linux machines.

    Raft membership is the resource lifecycle: creating an instance joins it, updating it restarts
    it safely, deleting it removes the member. Of a cluster that is made from arguments, all
    attributes but `finished` and `outputs` are Outputs, which become known when it runs.

    The type parameter is the type of `args`, and decides the types of the attributes.
    """

    finished: pulumi.Resource
    """Pulumi creates this resource when the cluster runs and all declared users can log in."""
    outputs = Attribute[ModelExports, ArgumentExports]()
    """A stack exports these values for the cluster. Keys and passwords are secret."""
    model = Attribute[Cluster, pulumi.Output[Cluster]]()
    client_urls = Attribute[str, TextOutput]()
    """The voters have these client URLs, separated by commas."""
    endpoints = Attribute[list[str], ListOutput[str]]()
    """The `host:port` of each voter."""
    ca_cert = Always[pulumi.Output[str]]()
    """All trusted CAs, as PEM text."""
    client = Attribute[Identity, KeyPairOutput]()
    """The administrator connects with this certificate and key."""
    clients = Attribute[dict[str, Identity], MapOutput[KeyPair, KeyPairOutput]]()
    """The declared clients have these certificates and keys, by client name."""
    client_bundles = Always[BundlesOutput]()
    """Each declared client finds its credentials and configuration here, under its name."""
    root_password = Always[pulumi.Output[str]]()
    passwords = Attribute[dict[str, pulumi.Output[str]], PasswordsOutput]()
    """Declared users and clients have these passwords, by name.

    They resolve once etcd accepts them.
    """
    user_passwords = Always[PasswordsOutput]()
    """All of `passwords` in one secret."""
    monitoring_client = Attribute[Identity, KeyPairOutput]()
    """A certificate and key that can read metrics. Without a password they allow nothing else."""
    monitoring = Always[DocumentOutput]()
    """Your own monitoring system can use these values and ready-made files."""
    monitored = Always[pulumi.Output[MonitoredCluster]]()
    given: Always[BundlesOutput] = deprecated.attribute("given", "client_bundles")
    watcher: Attribute[Identity, KeyPairOutput] = deprecated.attribute(
        "watcher", "monitoring_client"
    )
    watched: Always[pulumi.Output[MonitoredCluster]] = deprecated.attribute("watched", "monitored")
    _is_former_call = False

    @deprecated.cluster_call(display.warn)
    def __init__(
        self,
        name: str,
        args: Args_co,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        """Validate, review and register the cluster `name`. A refusal is a RunError.

        `args` may also be a model from `load`. Raises ValueError if that has another name.
        """
        if isinstance(args, Cluster) and name != args.name:
            raise ValueError(f"the resource of cluster {args.name} is named {name}: use one name")
        self._run = run.current()
        previous = self._run.previous
        self._run.declare(name)
        self._has_former_outputs = previous.cluster(name).has_former_outputs
        model: Cluster | None = args if isinstance(args, Cluster) else None
        review = None
        if model:
            transport_guard.require_recorded(previous, model)
        if model and name not in self._run.reviewed:
            with sdk.as_run_error():
                review = UpdateReview(Configuration((model,), ())).perform()
            (model,) = review.configuration.clusters
        self._run.has_prerequisites |= bool(opts and opts.depends_on)
        opts = urn_check.same_place(previous, resource_types.CLUSTER, name, opts)
        self._is_retained = bool(opts.retain_on_delete)
        if model is None:
            opts = opts.merge(pulumi.ResourceOptions(transformations=[mask_inputs]))
        opts = opts.merge(pulumi.ResourceOptions(transformations=[leave_secrets_open]))
        super().__init__(resource_types.CLUSTER, name, None, opts)
        sdk_check.require_intercepted(self)
        self._resources: ClusterResources | asyncio.Future[ClusterResources]
        if model:
            with sdk.as_run_error():
                self._refuse_clashes(model)
            plan = self._plan(self._with_options(model))
            self._resources = self._children(plan, {})
            self._add_finished(name, self._resources.settled)
            self._complete(self._resources, review)
        else:
            arguments = inputs.Inputs(args)
            self._resources = arguments.start(f"cluster {name}", self._register(name, arguments))
            registered = pulumi.Output.from_input(cast("Any", self._resources))
            self._add_finished(name, registered.apply(lambda resources: resources.settled))
        # What `pulumi.export` shows of the cluster itself. Never the model, which has the logins.
        for shown in ("endpoints", "client_urls", "ca_cert", "root_password", "passwords"):
            vars(self)[shown] = self._read(shown)

    async def _register(self, name: str, arguments: inputs.Inputs) -> ClusterResources:
        values, previous = await arguments.resolve(), self._run.previous
        await self.urn.future()  # Machines may not answer before all in `depends_on` are done.

        unread = unread_settings(self._run)

        def loaded(*, for_resources: bool = False) -> Configuration:
            offline = sdk.is_mocked()
            configuration = load_arguments(
                name,
                values,
                os.environ,
                previous=previous,
                offline=offline,
                get=unread.get,
                for_resources=for_resources,
            )
            return replace(
                configuration, clusters=tuple(map(self._with_options, configuration.clusters))
            )

        assumed = await inputs.in_thread(loaded)
        transport_guard.require_recorded(previous, assumed.clusters[0])
        places = {int(node["seq"]): f"nodes[{at}]" for at, node in enumerate(values["nodes"])}
        configuration = await machines.identified(assumed, arguments, places)
        review = await inputs.in_thread(
            UpdateReview(configuration, words=in_argument_terms).perform
        )
        self._configuration = review.configuration
        if any(map(is_left_open, assumed.unknown)):
            opened = await inputs.in_thread(lambda: loaded(for_resources=True))
            self._configuration = left_open(review.configuration, assumed, opened)
        (model,) = self._configuration.clusters
        # So a member leaves before its machine is deleted.
        sources = {
            f"{name}-{seq}": Sources(arguments.needed_by(at), arguments.is_output(f"{at}.address"))
            for seq, at in places.items()
        }
        self._refuse_clashes(model)
        late = partial(self._late_servers, model, values, arguments)
        resources = self._children(self._plan(model), sources, late)
        self._complete(resources, review)
        return resources

    def _refuse_clashes(self, model: Cluster) -> None:
        """Check its clients against the program's other clusters. Raises InvalidInventory."""
        if errors := delivery_clashes.errors(model, [*self._run.clusters.values()], "clients"):
            raise InvalidInventory(errors)

    async def _late_servers(
        self, model: Cluster, values: Mapping[str, Any], arguments: inputs.Inputs
    ) -> dict[str, Delivery]:
        clients = dict(values["clients"])
        for name, hosts in (await arguments.resolve_hosts()).items():
            clients[name] = {**clients[name], "hosts": hosts}
        values, previous = {**values, "clients": clients}, self._run.previous
        deliveries: dict[str, Delivery]
        warnings: list[str]
        deliveries, warnings = await inputs.in_thread(
            partial(
                load_servers, model, values, os.environ, previous=previous, offline=sdk.is_mocked()
            )
        )
        for warning in sorted({*warnings} - {*self._configuration.warnings}):
            display.warn(arguments.without_secrets(warning))
        return deliveries

    def _children(
        self, plan: ClusterPlan, sources: Mapping[str, Sources], late: LateServers | None = None
    ) -> ClusterResources:
        # Members leave only when the program has ended, so it must not wait for a server then.
        servers = Servers(
            self, plan.cluster, plan.previous.deliveries, late, waits_for_boot=not plan.leaving
        )
        return ClusterResources(self, plan, sources, servers, is_retained=self._is_retained)

    @property
    def etcdctl_env(self) -> pulumi.Output[str]:
        """Return shell text that sets the variables of etcdctl. This property is deprecated."""
        return cast("pulumi.Output[str]", deprecated.etcdctl_env(self.outputs, warns=True))

    @property
    def registered(self) -> ClusterResources | asyncio.Future[ClusterResources]:
        """Return the children for `Monitor`, or their future if they wait for Inputs."""
        return self._resources

    def _outputs(self) -> dict[str, Any]:
        values = {name: self._read(attribute) for name, attribute in OUTPUTS.items()}
        if self._has_former_outputs or self._is_former_call:
            return deprecated.outputs(values, {name: bundle.rules(name) for name in bundle.RULES})
        return values

    def _read(self, attribute: str) -> Any:
        if attribute == "outputs":
            return self._outputs()
        resources, get = self._resources, attrgetter(attribute)
        if isinstance(resources, ClusterResources):
            return get(resources)

        async def value() -> Any:
            found = get(await resources)
            await self.finished.urn.future()
            if _is_assumed(self._configuration, attribute):
                return pulumi.UNKNOWN
            return pulumi.Output.secret(found) if attribute == "model" else exportable(found)

        return inputs.output(value(), self.finished)

    def _with_options(self, model: Cluster) -> Cluster:
        """Turn the safeguard on if the component has `protect=True`."""
        if not self._protect:
            return model
        return replace(model, settings=replace(model.settings, safeguard=True))

    def _plan(self, model: Cluster) -> ClusterPlan:
        """Return the reviewed plan, or a new one if the model has changed since its review.

        A program may edit the model or add `protect=True`, and a preview may leave values open.
        """
        reviewed = self._run.plans.get(model.name)
        if reviewed and reviewed.cluster is model:
            return reviewed
        return plan_cluster(self._run.previous.cluster(model.name), model, time.time())

    def _add_finished(self, name: str, steps: pulumi.Input[Sequence[pulumi.Resource]]) -> None:
        """Register `finished`, which waits for all steps.

        A resource that depends on a component waits only for the children that exist at that
        moment.
        """
        opts = pulumi.ResourceOptions(parent=self, protect=False, depends_on=steps)
        self.finished = pulumi.Stash(resource_names.record(name, "ready"), input=True, opts=opts)
        self._run.finished.append(self.finished)

    def _complete(self, resources: ClusterResources, review: UpdateReview | None) -> None:
        model = resources.model
        resources.add_safeguard(self.finished)
        resources.add_final_snapshot()
        deletion_barrier.only_after(self._run, resources.plan, resources.steps)
        if review:
            review.finish([self])
        # The command line finds the rest in the children; no node gets this key.
        key = model.settings.backup.key if model.settings.backup else None
        self.register_outputs(
            {
                "format": formats.CURRENT,
                **({deprecated.SHAPE: deprecated.RELEASE} if self._has_former_outputs else {}),
                **({"terms": model.terms.value} if model.terms is Terms.ARGUMENTS else {}),
                "endpoints": masked(resources.endpoints),
                "desired": resources.desired.apply(lambda known: derived(str(known), known)),
                **rotation_record.outputs(resources.plan.delivery, resources.deliveries.left),
                "backup_key": key and pulumi.Output.secret(masked([key.recipient, key.identity])),
                "options": _options(model, protect=bool(self._protect), retain=self._is_retained),
            }
        )


def _is_assumed(configuration: Configuration, attribute: str) -> bool:
    """Tell whether a preview has only assumed a value that the attribute may depend on.

    A member's recorded address counts as certain: it only changes if its machine moves.
    """
    if any(place.endswith(".address") for place in configuration.placeholders):
        return True
    has_zones = attribute in {"monitoring", "monitored", "model"}
    if has_zones and any(place.endswith("zone") for place in configuration.placeholders):
        return True
    secrets = any(
        not place.startswith(("nodes", "ssh", "backup", "cert_names", "archive_url", "proxy"))
        for place in configuration.unknown
        if not place.endswith("zone")
    )
    return secrets and attribute not in {"endpoints", "client_urls", "members"}


def _options(model: Cluster, *, protect: bool, retain: bool) -> dict[str, list[str]]:
    """Return the names of the resources that have each option; see `state.reading`."""
    lost = [each.name for each in model.instances if each.lost]
    retained = [model.name, *lost] if retain else lost
    guarded = [
        *([model.name] if protect else []),
        resource_names.safeguard(model.name),
        *(resource_names.of_step(each.name, "member") for each in model.present),
    ]
    return {"protect": guarded if model.settings.safeguard else [], "retainOnDelete": retained}


def by_cluster(outputs: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
    """Return what a stack exports: each output as a map from the cluster's name to its value.

    A single cluster gives a map with one entry, so that readers meet one shape in every stack.
    """
    names = dict.fromkeys(name for own in outputs.values() for name in own)
    return {
        name: {cluster: own[name] for cluster, own in outputs.items() if name in own}
        for name in names
    }
