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
from etcd_component.state.records.cluster import ClusterRecord


@dataclass(frozen=True, slots=True)
class ClusterContext:
    """The cluster, its CAs, and what every command on its nodes needs."""

    cluster: Cluster
    previous: ClusterRecord
    pki: Pki
    owner_record: pulumi.Stash
    """Holds `owner`. Every node depends on it, so it is deleted only with the whole cluster."""
    root: RootCredentials
    now: pulumi.Output[int]
    """See `clock.read`."""
    restored: int
    """The number of the last restore, wanted or done."""
    is_retained: bool
    """Whether the cluster was given `retain_on_delete`."""

    @property
    def owner(self) -> pulumi.Output[str]:
        """ID of the stack that created the cluster. Nodes refuse commands of any other stack."""
        return self.owner_record.output

    @property
    def adopting(self) -> Adoption | None:
        """The adoption that this update begins or continues."""
        return adoption.pending(self.previous, self.cluster)

    @property
    def is_new(self) -> bool:
        """Whether no member can run before this update starts it, with this update's files.

        The stack's ID is yet to be generated, and a node with a member refuses a new ID unless it
        is adopted. After a failed first update, members may run that the state does not show.
        """
        previous = self.previous
        was_tried = previous.instances or previous.owner
        return previous.available and not (was_tried or self.adopting or self.restored)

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
        return persisted_value(name, value, permanent=permanent, opts=opts)
