"""The context that all resources of one cluster share."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import pulumi

from etcd_component.model import Cluster, resource_names
from etcd_component.plan.types import ClusterPlan
from etcd_component.resources.engine.capabilities import Capabilities
from etcd_component.resources.engine.transport import FormatRecord
from etcd_component.resources.review.result import PatroniBaseline
from etcd_component.resources.steps.client_certificates import ClientCertificates
from etcd_component.resources.steps.commands import persist_value
from etcd_component.resources.steps.pki import Pki
from etcd_component.resources.steps.root_password import RootCredentials


@dataclass(frozen=True, slots=True)
class ClusterContext:
    """A cluster's plan, CAs, credentials and resource options, which every phase needs."""

    plan: ClusterPlan
    capabilities: Capabilities
    """What the run can use, such as machines."""
    patroni: PatroniBaseline | None
    """Patroni's state before the update. None in a preview and under mocks."""
    pki: Pki
    clients: Mapping[str, ClientCertificates]
    """The component of each declared client, by name."""
    owner_record: pulumi.Stash
    """The Stash with the stack's ID.

    All nodes depend on this Stash, so it is deleted only with the whole cluster.
    """
    root: RootCredentials
    now: pulumi.Output[int]
    """The time from `clock.read`, in seconds since 1970."""
    child_options: pulumi.ResourceOptions
    """The options of a child of the cluster that is never protected."""
    protected_options: pulumi.ResourceOptions
    """The options of a child that is protected while `etcd_safeguard` is true."""
    is_retained: bool
    """Whether the cluster has the option `retain_on_delete`."""
    format_record: FormatRecord | None = None
    """With OpenSSH, the resource that records the state's format. All steps depend on it."""

    @property
    def cluster(self) -> Cluster:
        """The declared cluster."""
        return self.plan.cluster

    @property
    def owner(self) -> pulumi.Output[str]:
        """The ID of the stack that created the cluster. Nodes refuse any other stack."""
        return self.owner_record.output

    def remember(
        self,
        kind: resource_names.Record,
        value: pulumi.Input[Any],
        opts: pulumi.ResourceOptions,
        *,
        permanent: bool = True,
    ) -> pulumi.Stash:
        """Register a Stash that keeps a fact about the cluster; see `persist_value`."""
        name = resource_names.record(self.cluster.name, kind)
        return persist_value(name, value, permanent=permanent, opts=opts)
