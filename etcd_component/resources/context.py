"""What the resources of one cluster share."""

from dataclasses import dataclass
from typing import Any

import pulumi

from etcd_component.model import Cluster, resource_names
from etcd_component.model.adoption import Adoption
from etcd_component.plan import adoption
from etcd_component.resources.commands import persisted_value
from etcd_component.resources.pki import Pki
from etcd_component.resources.root_password import RootCredentials
from etcd_component.state.last_update import LastUpdate


@dataclass(frozen=True, slots=True)
class ClusterContext:
    """The cluster, its CAs, and what every command on its nodes needs."""

    cluster: Cluster
    previous: LastUpdate
    pki: Pki
    owner: pulumi.Output[str]
    """ID of the stack that created the cluster. Nodes refuse commands of any other stack."""
    root: RootCredentials
    now: pulumi.Output[int]
    """See `clock.read`."""
    restored: int
    """The number of the last restore, wanted or done."""

    @property
    def adopting(self) -> Adoption | None:
        """The adoption that this update begins or continues."""
        return adoption.pending(self.previous, self.cluster)

    def remember(
        self,
        kind: resource_names.Record,
        value: pulumi.Input[Any],
        opts: pulumi.ResourceOptions,
        *,
        permanent: bool = True,
    ) -> pulumi.Stash:
        """Register a record of the cluster; see `persisted_value`."""
        name = resource_names.record(self.cluster.name, kind)
        return persisted_value(self.previous, name, value, permanent=permanent, opts=opts)
