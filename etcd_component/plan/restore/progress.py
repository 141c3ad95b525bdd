"""The decision whether an update restores the cluster, and on which instance.

That instance is the *seed*: it restores the data, and the others then join it.
"""

import hashlib

from etcd_component.model import Cluster, Restore
from etcd_component.plan.restore import blocked_elections
from etcd_component.plan.types import RestorePlan, UnfinishedDestroy
from etcd_component.shared.backups.backup_names import BackupName
from etcd_component.shared.restore.kept_data import is_kept_name
from etcd_component.shared.restore.sources import LATEST
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.instance import RestoreProgress


def build_plan(previous: ClusterRecord, cluster: Cluster) -> RestorePlan | None:
    """Plan the restore that `etcd_restore` asks for, unless it was done."""
    wanted, members = cluster.settings.restore, previous.may_miss_restore
    # Plan no restore if the state is unavailable. A restore that is done would look pending, and
    # would replace all data a second time.
    if not (wanted and previous.available and wanted.number > previous.restored):
        return None
    recorded = (previous.instance(each.name) for each in cluster.instances)
    begun = next((each for each in recorded if each.restore.prepared == wanted.number), None)
    begun_at = begun.name if begun else ""
    request = hashlib.sha256(wanted.source.encode()).hexdigest()[:8]
    return RestorePlan(
        wanted=wanted,
        seed=wanted.survivor or begun_at or wanted.seed or cluster.voters[0].name,
        request=request,
        begun_at=begun_at,
        begun_source=_begun_source(begun.restore, wanted, request) if begun else "",
        backs_up_first=cluster.settings.backup is not None and not wanted.skip_backup,
        to_fence=tuple(each for each in cluster.instances if each.lost and each.name in members),
        declared_scopes=tuple(blocked_elections.declared_scopes(cluster)),
        known_scopes=tuple(blocked_elections.known_prefixes(cluster, wanted)),
        expected_blocks=tuple(blocked_elections.expected_blocks(cluster, wanted)),
    )


def last_number(
    previous: ClusterRecord, cluster: Cluster, destroy: UnfinishedDestroy | None
) -> int:
    """Return the number of the last restore that was wanted, begun or done, or 0 without one.

    The number is an option of the commands that Pulumi runs on the nodes. A new restore therefore
    makes Pulumi run those commands again, but deleting `etcd_restore` afterwards does not. An
    abandoned restore counts as done once all members run with their former data.
    """
    wanted = cluster.settings.restore
    begun = (previous.instance(each.name).restore.begun for each in cluster.instances)
    # A destroy deletes the resources of a restore long before the step `claim`, which marks each
    # node as this stack's. That step records the restore's number too, so after an unfinished
    # destroy read the number from there.
    claimed = previous.restoring if destroy else 0
    return max(wanted.number if wanted else 0, *begun, claimed, previous.restored)


def deletes_former_data(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Return whether `rm_former_data` is set, and a member has yet to delete that data."""
    wanted = cluster.settings.restore
    if not (wanted and wanted.rm_former_data):
        return False
    members = map(previous.instance, previous.present)
    return any(member.restore.cleaned != wanted.number for member in members)


def _begun_source(progress: RestoreProgress, wanted: Restore, request: str) -> str:
    """Return the backup or kept data that the seed has prepared, unless `from` was corrected."""
    source, former = progress.source, progress.request
    # Release 0.2 recorded no digest of `from`. Without one, assume that `from` is unchanged if it
    # is `latest` or names the prepared backup.
    is_same = former == request if former else wanted.backup in {LATEST, source}
    return source if is_same and (BackupName.parse(source) or is_kept_name(source)) else ""
