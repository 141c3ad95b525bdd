"""Which members an update restarts, adds and removes. Pure."""

from etcd_component.agent.system.files import value_in
from etcd_component.model import Cluster
from etcd_component.preview import ca_renewal
from etcd_component.preview.changes import certificates, instances, restore
from etcd_component.preview.drift.gates import PlannedChanges
from etcd_component.state.command_options import files
from etcd_component.state.last_update import LastUpdate


def planned_changes(previous: LastUpdate, cluster: Cluster) -> PlannedChanges:
    """What the update will change, from the last update to the inventory."""
    members = [instance for instance in previous.of_cluster(cluster.name) if instance.joined]
    declared = {instance.name for instance in cluster.instances}
    joined = {member.name for member in members}
    return PlannedChanges(
        cluster.settings.version,
        restarts=instances.restarting(previous, cluster, certificates.trusted(previous, cluster)),
        joins=[
            instance.name
            for instance in cluster.instances
            if not instance.lost and instance.name not in joined
        ],
        leaves=[
            member.name for member in members if member.name not in declared and not member.lost
        ],
        raises_quota=_raises_quota(previous, cluster),
        restores=restore.pending(previous, cluster) is not None,
        replaces_expired_ca=ca_renewal.replaces_expired(previous, cluster),
    )


def _raises_quota(previous: LastUpdate, cluster: Cluster) -> bool:
    config = files(previous.step_of_first_voter(cluster, "config")).get("etcd.yaml", "")
    quota = value_in(config, "quota-backend-bytes")
    return quota.isdecimal() and int(quota) < cluster.settings.quota_bytes
