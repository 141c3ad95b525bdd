"""Which restore is done, which is pending, and how far that one has come."""

import hashlib

from etcd_component.model import Cluster, Restore
from etcd_component.plan.types import RestorePlan, UnfinishedDestroy
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.restore.kept_data import is_kept_name
from etcd_component.shared.restore.sources import LATEST
from etcd_component.state.records.cluster import ClusterRecord


def planned(previous: ClusterRecord, cluster: Cluster) -> RestorePlan | None:
    """Plan the restore that `etcd_restore` asks for, unless it was done."""
    wanted = pending(previous, cluster)
    if wanted is None:
        return None
    members = previous.members
    return RestorePlan(
        wanted=wanted,
        seed=seed(previous, cluster),
        request=request(wanted),
        begun_at=begun_at(previous, cluster),
        begun_source=begun_source(previous, cluster),
        backs_up_first=cluster.settings.backup is not None and not wanted.skip_backup,
        to_fence=tuple(each for each in cluster.instances if each.lost and each.name in members),
    )


def last_number(
    previous: ClusterRecord, cluster: Cluster, destroy: UnfinishedDestroy | None
) -> int:
    """Return the number of the last restore that was wanted, begun or done, or 0 without one.

    All commands have it as an option, so a restore runs them again, and deleting `etcd_restore`
    afterwards does not. An abandoned restore counts as done once all members run with their former
    data.
    """
    wanted = cluster.settings.restore
    begun = (previous.of(each.name).restore.begun for each in cluster.instances)
    # A destroy deletes the steps of a restore long before the claims, which have its number too.
    claimed = previous.restoring if destroy else 0
    return max(wanted.number if wanted else 0, *begun, claimed, previous.restored)


def pending(previous: ClusterRecord, cluster: Cluster) -> Restore | None:
    """The restore that `etcd_restore` asks for, unless it was done.

    None if the state cannot be read: all data would be replaced a second time.
    """
    wanted = cluster.settings.restore
    is_new = wanted and previous.available and wanted.number > previous.restored
    return wanted if is_new else None


def begun_at(previous: ClusterRecord, cluster: Cluster) -> str:
    """The instance that the pending restore has begun with; empty if it has not begun."""
    wanted = pending(previous, cluster)
    for each in cluster.instances:
        if wanted and previous.of(each.name).restore.prepared == wanted.number:
            return each.name
    return ""


def seed(previous: ClusterRecord, cluster: Cluster) -> str:
    """The instance that gets the backup of a pending restore; else the first voter."""
    wanted = pending(previous, cluster)
    chosen = wanted and (wanted.survivor or begun_at(previous, cluster) or wanted.seed)
    return chosen or cluster.voters[0].name


def needs_age(previous: ClusterRecord, cluster: Cluster, instance: str) -> bool:
    """Whether an instance encrypts backups, or decrypts one for the pending restore."""
    backup, wanted = cluster.settings.backup, pending(previous, cluster)
    decrypts = wanted and wanted.keys and instance == seed(previous, cluster)
    return bool(decrypts or (backup and backup.encrypted_for))


def request(wanted: Restore) -> str:
    """A digest of `from`, by which a later attempt knows whether it was corrected."""
    return hashlib.sha256(wanted.source.encode()).hexdigest()[:8]


def begun_source(previous: ClusterRecord, cluster: Cluster) -> str:
    """The backup or kept data that the pending restore has begun with.

    Empty without one, or if `from` was corrected since.
    """
    wanted, instance = cluster.settings.restore, begun_at(previous, cluster)
    if not (wanted and instance):
        return ""
    progress = previous.of(instance).restore
    source, former = progress.source, progress.request
    # Release 0.2 recorded no request.
    is_same = former == request(wanted) if former else wanted.backup in {LATEST, source}
    return source if is_same and (BackupName.parse(source) or is_kept_name(source)) else ""


def deletes_former_data(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether this update deletes the data from before a restore."""
    wanted = cluster.settings.restore
    if not (wanted and wanted.rm_former_data) or pending(previous, cluster):
        return False
    members = map(previous.of, previous.present)
    return any(member.restore.cleaned != wanted.number for member in members)
