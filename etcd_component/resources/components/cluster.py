"""`EtcdCluster`, the Pulumi component for one etcd cluster."""

import asyncio
from collections.abc import Mapping, Sequence
from operator import attrgetter
from typing import Any, Final, cast

import pulumi

from etcd_component.inventory import Configuration
from etcd_component.inventory.checks import delivery_clashes
from etcd_component.model import (
    Cluster,
    InvalidInventory,
    resource_names,
    resource_types,
)
from etcd_component.resources import sdk
from etcd_component.resources.components import inputs
from etcd_component.resources.components.args import EtcdClusterArgs
from etcd_component.resources.components.cluster_inputs import ClusterInputs
from etcd_component.resources.components.options import apply_protect, prepare_options
from etcd_component.resources.components.output_types import (
    BundlesOutput,
    DocumentOutput,
    Exports,
    KeyPair,
    KeyPairOutput,
    ListOutput,
    MapOutput,
    PasswordsOutput,
    TextOutput,
    make_exportable,
)
from etcd_component.resources.components.recorded_outputs import recorded_outputs
from etcd_component.resources.engine import run, sdk_check
from etcd_component.resources.engine.declarations import Declarations
from etcd_component.resources.guards import deletion_barrier, safeguard, transport_guard
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.resources.review.planning import final_plan
from etcd_component.resources.review.result import ReviewedClusters, ReviewResult
from etcd_component.resources.steps.cluster_resources import ClusterResources
from etcd_component.resources.steps.instance import Sources
from etcd_component.resources.steps.servers import LateServers, Servers

_EXPORTS: Final = {
    "endpoints": "endpoints",
    "client_urls": "client_urls",
    "members": "members",
    "ca_cert": "ca_cert",
    "monitoring": "monitoring",
    "root_password": "root_password",
    "user_passwords": "user_passwords",
    "client_cert": "client.certificate",
    "client_key": "client.key",
    "clients": "client_bundles",
}
"""The attribute of `ClusterResources` that each stack output takes its value from."""


class EtcdCluster(pulumi.ComponentResource):
    """An etcd cluster with TLS and authentication, installed on Linux machines over SSH.

    Adding a node joins a member, and removing a node removes its member. A changed etcd setting
    restarts the members one at a time. Each update is reviewed first: it is compared with the
    state and the machines, and refused if it is unsafe.

    Example:
        import pulumi
        from etcd_component import EtcdCluster, EtcdClusterArgs, NodeArgs

        nodes = [NodeArgs(seq=seq, address=f"10.10.10.{9 + seq}") for seq in (1, 2, 3)]
        cluster = EtcdCluster("etcd", EtcdClusterArgs(nodes=nodes))
        pulumi.export("endpoints", cluster.endpoints)

    The main children of that cluster, which `ClusterResources` puts in order:

    - `etcd-ca`: the certificate authority, which signs for the members and the clients.
    - `etcd-bootstrap`: a record of the cluster token and the founding members.
    - `etcd-1`, `etcd-2`, `etcd-3`: a component for each node, with its files and these Commands:
        - `etcd-1-node` checks the machine, and claims it for this stack.
        - `etcd-1-member` joins the cluster. Deleting it removes the member.
        - `etcd-1-rollout` restarts the member when its configuration has changed.
    - `etcd-access`: enables authentication. The declared roles and users follow it.
    - `etcd-ready`: waits for all steps. It is the attribute `finished`.
    - `etcd-safeguard`: blocks a destroy if the safeguard is on, or if the cluster is in use.

    Each value is an Output that waits for `finished`.
    """

    finished: pulumi.Resource
    """A resource for `depends_on`. It is created once the cluster runs and its users can log in."""
    endpoints: ListOutput[str]
    """The `host:port` of each voter."""
    client_urls: TextOutput
    """The client URLs of the voters, separated by commas."""
    ca_cert: pulumi.Output[str]
    """All trusted CAs, as PEM text."""
    client: KeyPairOutput
    """The administrator's certificate and key."""
    root_password: pulumi.Output[str]
    """The password of etcd's user `root`."""
    clients: MapOutput[KeyPair, KeyPairOutput]
    """The certificate and key of each declared client, by name."""
    passwords: PasswordsOutput
    """The password of each declared user and client, by name."""
    client_bundles: BundlesOutput
    """The credentials and configuration of each declared client, by name."""
    monitoring: DocumentOutput
    """Values and ready-made files for your own monitoring system."""
    outputs: Exports
    """The values for a stack to export, by name. Keys and passwords are secret."""

    _resources: ClusterResources | asyncio.Future[ClusterResources]
    _arguments: ClusterInputs | None = None

    def __init__(
        self,
        name: str,
        args: EtcdClusterArgs | Mapping[str, object] | Cluster,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        """Validate, review and register a cluster.

        Args:
            name: The cluster's name, which must be unique in the stack.
            args: `EtcdClusterArgs` or an equivalent dict, whose values may be Outputs. Or the
                model of an inventory's cluster, from `ReviewedStack` or `load`.
            opts: Pulumi's resource options. `protect=True` turns the safeguard on.

        Raises:
            pulumi.RunError: The name is taken, `args` is invalid, or the update is unsafe.
                Arguments are checked once they resolve, so their errors fail the program later.
            ValueError: `args` is the model of a cluster with another name.
        """
        self._run = run.current()
        if isinstance(args, Cluster):
            self._init_from_model(name, args, opts)
        else:
            self._init_from_arguments(name, args, opts)

        self.endpoints = self._output("endpoints")
        self.client_urls = self._output("client_urls")
        self.ca_cert = self._output("ca_cert")
        self.client = self._output("client")
        self.root_password = self._output("root_password")
        self.clients = self._output("clients")
        self.passwords = self._output("passwords")
        self.client_bundles = self._output("client_bundles")
        self.monitoring = self._output("monitoring")
        self.outputs = cast("Exports", {key: self._output(path) for key, path in _EXPORTS.items()})

    def _init_from_model(
        self, name: str, model: Cluster, opts: pulumi.ResourceOptions | None
    ) -> None:
        """Register the component and its children now, because a model contains no Outputs."""
        if name != model.name:
            raise ValueError(f"the resource of cluster {model.name} is named {name}: use one name")
        self._run.state(Declarations).add_name(name)
        transport_guard.require_recorded(self._run.previous, model)

        # `ReviewedStack` has reviewed its clusters together. Any other model is reviewed here.
        result = self._run.state(ReviewedClusters).get(name)
        own_review = None
        if result is None:
            exposed = self._run.state(Declarations).exposed_settings
            configuration = Configuration((model,), (), exposed_places=exposed)
            with sdk.as_run_error():
                own_review = UpdateReview(configuration).perform()
            model, result = own_review.configuration.clusters[0], own_review.results[name]

        self._register_component(name, opts, has_inputs=False)
        with sdk.as_run_error():
            self._refuse_client_clashes(model)
        model = apply_protect(model, protect=bool(self._protect))
        self._resources = self._register_children(model, result, sources={})
        self._register_finished(name, self._resources.safe_to_delete)
        self._complete(self._resources, own_review)

    def _init_from_arguments(
        self, name: str, args: object, opts: pulumi.ResourceOptions | None
    ) -> None:
        """Register the component now, and its children once the Outputs in `args` have resolved."""
        self._run.state(Declarations).add_name(name)
        self._register_component(name, opts, has_inputs=True)
        arguments = ClusterInputs(self._run, name, args, protect=bool(self._protect))
        self._arguments = arguments
        self._resources = arguments.start(
            f"cluster {name}", self._register_when_resolved(name, arguments)
        )
        registered = pulumi.Output.from_input(cast("Any", self._resources))
        self._register_finished(name, registered.apply(lambda children: children.safe_to_delete))

    async def _register_when_resolved(
        self, name: str, arguments: ClusterInputs
    ) -> ClusterResources:
        model, review = await arguments.review(self)
        self._refuse_client_clashes(model)
        children = self._register_children(
            model,
            review.results[name],
            arguments.instance_sources(),
            arguments.client_servers,
        )
        self._complete(children, review)
        return children

    def _register_component(
        self, name: str, opts: pulumi.ResourceOptions | None, *, has_inputs: bool
    ) -> None:
        opts = prepare_options(self._run, resource_types.CLUSTER, name, opts, has_inputs=has_inputs)
        self._is_retained = bool(opts.retain_on_delete)
        self._descendants: list[pulumi.Resource] = []
        opts = opts.merge(safeguard.collect(self._descendants))
        super().__init__(resource_types.CLUSTER, name, None, opts)
        sdk_check.require_intercepted(self, self._run.capabilities)

    def _refuse_client_clashes(self, model: Cluster) -> None:
        """Raise InvalidInventory if a client's files would overwrite those of another cluster."""
        declared = self._run.state(Declarations).models
        if errors := delivery_clashes.errors(model, declared, "clients"):
            raise InvalidInventory(errors)

    def _register_children(
        self,
        model: Cluster,
        result: ReviewResult,
        sources: Mapping[str, Sources],
        late_servers: LateServers | None = None,
    ) -> ClusterResources:
        """Register the certificates, the instances and the users."""
        plan = final_plan(result, model, self._run.previous)
        # Forget the component itself, and the resources that the program has put below it.
        self._descendants.clear()
        # Do not wait for a client's server to boot if a member leaves. Pulumi removes members only
        # after the program has ended, so the wait would delay that removal.
        servers = Servers(
            self,
            plan.cluster,
            plan.previous.deliveries,
            late_servers,
            waits_for_boot=not plan.leaving,
        )
        return ClusterResources(
            self,
            plan,
            sources,
            servers,
            capabilities=self._run.capabilities,
            patroni=result.patroni,
            is_retained=self._is_retained,
        )

    def _register_finished(self, name: str, steps: pulumi.Input[Sequence[pulumi.Resource]]) -> None:
        """Register `finished`, which waits for all steps.

        `depends_on=[cluster]` covers only the children that exist at that moment, so the
        constructor always registers this child before it returns.
        """
        opts = pulumi.ResourceOptions(parent=self, protect=False, depends_on=steps)
        self.finished = pulumi.Stash(resource_names.record(name, "ready"), input=True, opts=opts)
        self._run.finished.append(self.finished)

    def _complete(self, children: ClusterResources, own_review: UpdateReview | None) -> None:
        """Add the guards against deletion, finish the review, and register the outputs."""
        self._run.under_way.append(self.finished)
        safeguard.register(self, children.plan, self.finished, self._descendants)
        children.add_final_snapshot()
        deletion_barrier.require_finished(self._run, children.plan, children.steps)
        if own_review:
            own_review.finish([self])
        self.register_outputs(
            recorded_outputs(children, protect=bool(self._protect), retain=self._is_retained)
        )

    @property
    def registered(self) -> ClusterResources | asyncio.Future[ClusterResources]:
        """The children, or a future of them if `args` is not a model. It is internal."""
        return self._resources

    def _output(self, attribute: str) -> Any:
        """Return an attribute of `ClusterResources` as an Output that waits for `finished`."""

        async def once_finished() -> Any:
            children = self._resources
            if not isinstance(children, ClusterResources):
                children = await children
            await self.finished.urn.future()
            if self._arguments and self._arguments.is_unknown(attribute):
                return pulumi.UNKNOWN
            return make_exportable(attrgetter(attribute)(children))

        return inputs.output(once_finished(), self.finished)


def exports(children: ClusterResources) -> dict[str, Any]:
    """Return the values of `EtcdCluster.outputs` without waiting for the cluster's last step.

    Pulumi stores no output of a stack until all have resolved. If these waited, an update that
    fails late would leave a password or a CA in the outputs that etcd no longer accepts.
    """
    return {key: attrgetter(path)(children) for key, path in _EXPORTS.items()}


def by_cluster(outputs: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
    """Regroup the outputs of clusters for a stack to export.

    Args:
        outputs: The `outputs` of each cluster, by cluster name.

    Returns:
        For each output, a map from the cluster's name to its value. A single cluster gives maps
        with one entry, so that every stack's outputs have the same shape.
    """
    names = dict.fromkeys(name for own in outputs.values() for name in own)
    return {
        name: {cluster: own[name] for cluster, own in outputs.items() if name in own}
        for name in names
    }
