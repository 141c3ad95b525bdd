"""What the resources of one cluster share."""

from dataclasses import dataclass

import pulumi

from etcd_component.model import Cluster, resource_names
from etcd_component.model.adoption import Adoption
from etcd_component.plan import adoption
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
    restored: int = 0
    """The number of the last restore, wanted or done."""

    @property
    def adopting(self) -> Adoption | None:
        """The adoption that this update begins or continues."""
        return adoption.pending(self.previous, self.cluster)

    @property
    def is_new(self) -> bool:
        """Whether this update bootstraps it, and no node knows its `owner` yet."""
        previous, name = self.previous, self.cluster.name
        has_owner = previous.is_stashed(resource_names.record(name, "owner"))
        has_past = has_owner or previous.of_cluster(name) or self.adopting or self.restored
        return previous.available and not has_past
