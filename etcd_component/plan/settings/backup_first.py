"""The voters that take a backup before an edit that is hard to undo."""

from etcd_component.model import Cluster, Instance
from etcd_component.plan.settings.types import BackupFirstPlan
from etcd_component.plan.types import BootstrapPlan
from etcd_component.render.backup import risky_settings
from etcd_component.state.records.cluster import ClusterRecord


def build_plan(
    previous: ClusterRecord, cluster: Cluster, bootstrap: BootstrapPlan
) -> BackupFirstPlan:
    """Plan whether the voters take a backup before the update changes anything.

    A backup is due if the version or the CAs differ from those that a voter's backup step last
    recorded.
    """
    reached = (voter for voter in cluster.voters if not voter.is_absent)
    changes = {previous.instance(voter.name).backed_up_before for voter in reached}
    is_due = bool(cluster.settings.backup and changes - {None, "", risky_settings(cluster)})
    further = further_voters(cluster)
    idle = tuple(each for each in further if each.is_absent or not is_due)
    deferred = cluster.instances if bootstrap.is_first_attempt else idle
    return BackupFirstPlan(
        is_due=is_due,
        further_voters=frozenset(each.name for each in further),
        deferred=frozenset(each.name for each in deferred),
    )


def further_voters(cluster: Cluster) -> tuple[Instance, ...]:
    """Return the voters after the first, if backups may be stored on a node's own disk.

    All of these voters try a backup, because it is not known beforehand which of them can take one.
    """
    backup = cluster.settings.backup
    return cluster.voters[1:] if backup and backup.has_directory else ()
