"""Sentences on where backups go, and on those that stay when data is deleted."""

from collections.abc import Iterator, Sequence

from etcd_component.model import Cluster
from etcd_component.render.backup import store_arguments
from etcd_component.shared.backups.kept_backups import Locations
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import InstanceRecord
from etcd_component.text.words import join_words


def describe_destinations(cluster: Cluster) -> Iterator[str]:
    """Yield a clause on where the backups of a new cluster go, if it has any."""
    if backup := cluster.settings.backup:
        found = Locations.of(cluster.name, "", store_arguments(backup).values())
        kind = "encrypted" if backup.is_encrypted else "unencrypted"
        yield f"{kind} backups go to {_name_all(found)}"


def describe_earlier_backups(record: ClusterRecord) -> Iterator[str]:
    """Yield a clause on the backups of data that is deleted while the cluster goes on."""
    if names := _name_all(_locate(record)):
        yield f"backups of that data stay in {names} until they are pruned or you delete them"


def describe_backups(
    record: ClusterRecord, removed: Sequence[InstanceRecord], *, whole: bool
) -> Iterator[str]:
    """Yield sentences on the backups that stay after these members, or the `whole` cluster, go."""
    found = _locate(record)
    if voters := [each.name for each in removed if not each.is_learner]:
        nodes = "each voter" if whole else join_words(voters)
        for directory in found.directories:
            yield found.describe_directory(directory, nodes, may_be_shared=not whole)
    yield from found.describe_offsite(cluster_stays=not whole)


def _locate(record: ClusterRecord) -> Locations:
    # The installed settings are secret, and leave the state when a removal begins.
    settings = record.installed_backup or record.declared.get("backup") or {}
    targets = settings.get("targets", {}).values()
    return Locations.of(record.name, settings.get("stack", ""), targets)


def _name_all(found: Locations) -> str:
    return join_words([*(f"{each} on the nodes" for each in found.directories), *found.offsite])
