"""Which voters take a backup before an edit that is hard to undo. Pure."""

from etcd_component.model import Cluster, Instance
from etcd_component.render.backup import guarded
from etcd_component.state.records.cluster import ClusterRecord


def is_due(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether this update has such an edit, before which a voter has yet to take its backup."""
    reached = (voter for voter in cluster.voters if not voter.is_absent)
    changes = {previous.of(voter.name).backed_up_before for voter in reached}
    return bool(cluster.settings.backup and changes - {None, "", guarded(cluster)})


def further_voters(cluster: Cluster) -> tuple[Instance, ...]:
    """The voters after the first, if a target may be on the first one's own disk.

    All of them try, because it is not known beforehand which of them can take a backup.
    """
    backup = cluster.settings.backup
    return cluster.voters[1:] if backup and backup.has_directory else ()


def can_wait(previous: ClusterRecord, cluster: Cluster, instance: Instance) -> bool:
    """Whether it is a further voter whose step, if it is new, need not run in this update."""
    is_needed = is_due(previous, cluster) and not instance.is_absent
    return instance in further_voters(cluster) and not is_needed
