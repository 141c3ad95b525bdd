"""Which nodes get the list of the voters that are preferred as leader (`etcd_leader_zone`).

`resources.steps.leader_zone` registers the steps that write the list.
"""

from etcd_component.model import Cluster, Instance
from etcd_component.model.zones import Zones


def is_due(cluster: Cluster, instance: Instance) -> bool:
    """Return whether the update writes the list of preferred leaders on the instance's node."""
    return bool(Zones.from_cluster(cluster).leader) and not instance.keeps_preference
