"""Decides whether a cluster that does not set `etcd_backup` has backups."""

from dataclasses import replace

from etcd_component.model import Backup, Cluster
from etcd_component.state.records.cluster import ClusterRecord


def choose(previous: ClusterRecord, *, adopts: bool) -> Backup | None:
    """Return the default backups for a cluster that the update creates, or that has backups.

    Any other cluster gets none, because they need a new etcd user, and a change of the users would
    hold up a repair. Without a state, as under mocks, a cluster counts as new.
    """
    is_created = previous.is_new and not adopts
    return Backup() if is_created or previous.has_backups else None


def from_record(previous: ClusterRecord, cluster: Cluster) -> Cluster:
    """Choose again for a cluster that may have been loaded without the state."""
    settings = cluster.settings
    if not settings.backup_is_default or settings.backup not in (None, Backup()):
        return cluster
    backup = choose(previous, adopts=settings.adopt is not None)
    if backup == settings.backup:
        return cluster
    return replace(cluster, settings=replace(settings, backup=backup))
