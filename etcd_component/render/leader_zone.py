"""Which nodes get the list of preferred leaders. `resources.steps.leader_zone` has their steps."""

from etcd_component.model import Cluster, Instance
from etcd_component.model.zones import Zones


def is_due(cluster: Cluster, instance: Instance) -> bool:
    """Return whether the update writes the preference on this node."""
    return bool(Zones.from_cluster(cluster).leader) and not instance.keeps_preference
