"""A restore of the whole cluster."""

import hashlib
import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any

from etcd_component.agent.backup import encryption
from etcd_component.agent.decide.backup_names import BackupName
from etcd_component.agent.decide.restoring import over_quota
from etcd_component.agent.etcd import database_file
from etcd_component.agent.restore import kept
from etcd_component.agent.restore.source import LATEST
from etcd_component.agent.system.times import described_age, utc
from etcd_component.model import Cluster, Restore, resource_names
from etcd_component.model.errors import ConfigurationError
from etcd_component.model.resource_names import Step
from etcd_component.model.words import join_words
from etcd_component.preview import fencing
from etcd_component.ssh import paths
from etcd_component.state.command_options import option
from etcd_component.state.last_update import LastUpdate


def done(previous: LastUpdate, cluster: Cluster) -> int:
    """The number of the last restore; 0 without one."""
    number, _ = _last(previous, cluster)
    return number


def record(number: int, cluster: Cluster) -> list[Any]:
    """What is remembered of the last restore: its number, and its source while that is declared."""
    wanted = cluster.settings.restore
    return [number, wanted.source if wanted else ""]


def _last(previous: LastUpdate, cluster: Cluster) -> tuple[int, str]:
    number, source = previous.stashed(resource_names.record(cluster.name, "restored")) or (0, "")
    return int(number), source


def pending(previous: LastUpdate, cluster: Cluster) -> Restore | None:
    """The restore that `etcd_restore` asks for, unless it was done.

    None if the state cannot be read: all data would be replaced a second time.
    """
    wanted = cluster.settings.restore
    is_new = wanted and previous.available and wanted.number > done(previous, cluster)
    return wanted if is_new else None


def begun_at(previous: LastUpdate, cluster: Cluster) -> str:
    """The instance that the pending restore has begun with; empty if it has not begun."""
    wanted = pending(previous, cluster)
    return next(
        (
            instance.name
            for instance in cluster.instances
            if wanted and _begun(previous, instance.name, "restore-prepare") == wanted.number
        ),
        "",
    )


def _begun(previous: LastUpdate, instance: str, step: Step) -> int:
    """The number of the last restore for which this step is in the state; 0 without one."""
    return int(option(previous.step(instance, step), "--number") or 0)


def request(wanted: Restore) -> str:
    """A digest of `from`, by which a later attempt knows whether it was corrected."""
    return hashlib.sha256(wanted.source.encode()).hexdigest()[:8]


def begun_source(previous: LastUpdate, cluster: Cluster) -> str:
    """The backup or kept data that the pending restore has begun with.

    Empty without one, or if `from` was corrected since.
    """
    wanted, instance = cluster.settings.restore, begun_at(previous, cluster)
    if not (wanted and instance):
        return ""
    prepare = previous.step(instance, "restore-prepare")
    source, former = option(prepare, "--source"), option(prepare, "--request")
    # Release 0.2 recorded no request.
    is_same = former == request(wanted) if former else wanted.backup in {LATEST, source}
    return source if is_same and (BackupName.parse(source) or kept.is_name(source)) else ""


def refusals(previous: LastUpdate, clusters: Sequence[Cluster]) -> Iterator[ConfigurationError]:
    """An error for each restore that could replace the wrong data, or not all of them."""
    for cluster in clusters:
        location = f"cluster {cluster.name}"
        if cluster.settings.restore and not previous.available:
            yield ConfigurationError(
                location,
                "the state cannot be read, so it is unknown whether etcd_restore was done"
                f" ({previous.reason})",
                "run it again, or delete etcd_restore",
            )
        wanted = pending(previous, cluster)
        if wanted is None:
            yield from _reused_number(location, previous, cluster)
            yield from _abandoned(location, previous, cluster)
            yield from fencing.refusals(previous, cluster, done(previous, cluster))
            continue
        if wanted.file:
            yield from _file_errors(location, wanted, cluster.settings.quota_bytes)
        if wanted.rm_former_data:
            last = done(previous, cluster)
            older = f"to delete the data from before restore {last}, set number: {last}; "
            yield ConfigurationError(
                location,
                "etcd_restore: rm_former_data would delete the former data before the restored data"
                " has been checked",
                f"{older if last else ''}delete rm_former_data, and set it once restore"
                f" {wanted.number} is done",
            )
        yield from _lost_seed(location, previous, cluster, wanted)
        yield from _other_survivor(location, begun_at(previous, cluster), wanted)
        present = [instance.name for instance in cluster.instances if not instance.lost]
        if wanted.survivor and wanted.survivor not in present:
            yield ConfigurationError(
                location,
                f"etcd_restore: {wanted.survivor} is lost or not in the inventory",
                f"choose one of {join_words(present)}",
            )
        declared = {instance.name for instance in cluster.instances}
        leaving = [
            member.name
            for member in previous.of_cluster(cluster.name)
            if member.joined and not member.lost and member.name not in declared
        ]
        if leaving:
            yield ConfigurationError(
                location,
                f"{join_words(leaving)} would go on serving the former data while the cluster is"
                " restored",
                "put its line back until the restore is done, with etcd_lost: true if its machine"
                " is gone",
            )


def _lost_seed(
    location: str, previous: LastUpdate, cluster: Cluster, wanted: Restore
) -> Iterator[ConfigurationError]:
    """An error for a restore whose data may be on a lost machine only."""
    for instance in cluster.instances:
        if instance.lost and _begun(previous, instance.name, "restore-prepare") == wanted.number:
            yield ConfigurationError(
                location,
                f"etcd_restore: restore {wanted.number} began on {instance.name}, which is lost",
                f"set number: {wanted.number + 1} to begin with another member",
            )


def _other_survivor(location: str, seed: str, wanted: Restore) -> Iterator[ConfigurationError]:
    """An error for a second seed: the first may have switched, and would go on serving."""
    if seed and wanted.survivor not in {"", seed}:
        yield ConfigurationError(
            location,
            f"etcd_restore: restore {wanted.number} began on {seed}, not on {wanted.survivor}",
            f"set number: {wanted.number + 1} to begin with another member",
        )


def _abandoned(
    location: str, previous: LastUpdate, cluster: Cluster
) -> Iterator[ConfigurationError]:
    """An error for a restore that can no longer be given up: two clusters would serve."""
    last = done(previous, cluster)
    for instance in cluster.instances:
        number = _begun(previous, instance.name, "restore-switch")
        if number > last and not instance.lost:
            yield ConfigurationError(
                location,
                f"etcd_restore was deleted, but {instance.name} serves the restored data already",
                f"put etcd_restore back with number: {number}, until the restore is done",
            )


def _reused_number(
    location: str, previous: LastUpdate, cluster: Cluster
) -> Iterator[ConfigurationError]:
    """An error for another restore under a number that was used: it would do nothing."""
    wanted, last = cluster.settings.restore, _last(previous, cluster)
    if wanted and wanted.rm_former_data and wanted.number == last[0]:
        return
    if wanted and previous.available and (wanted.number, wanted.source) != last:
        yield ConfigurationError(
            location,
            f"etcd_restore: restore {last[0]} was done before, so nothing would be restored",
            f"set number: {last[0] + 1} for another restore, or delete etcd_restore",
        )


def _file_errors(location: str, wanted: Restore, quota: int) -> Iterator[ConfigurationError]:
    """What is wrong with the snapshot on this machine."""
    file = Path(wanted.file)
    if not paths.is_file(file):
        yield ConfigurationError(
            location,
            f"etcd_restore: {file.name} is neither latest, nor the name of a backup or an instance,"
            " nor a file",
            "`etcd-cluster backups` lists the backups",
        )
    elif not os.access(file, os.R_OK):
        yield ConfigurationError(
            location, f"etcd_restore: {file} cannot be read", "give your user access to it"
        )
    elif not encryption.is_encrypted(file):
        yield from _content_errors(location, file, quota)
    elif not wanted.keys:
        yield ConfigurationError(
            location, f"etcd_restore: {file.name} is encrypted", "add its passphrase or identity"
        )


def _content_errors(location: str, file: Path, quota: int) -> Iterator[ConfigurationError]:
    try:
        size = database_file.check(file).size
    except (database_file.Damaged, OSError) as error:
        yield ConfigurationError(
            location,
            f"etcd_restore: {file.name} cannot be restored: {error}",
            "copy it again, or set `from` to another snapshot",
        )
        return
    if excess := over_quota(f"etcd_restore: {file.name}", size, quota):
        yield ConfigurationError(location, *excess)


def _deletes_former_data(previous: LastUpdate, cluster: Cluster) -> bool:
    """Whether this update deletes the data from before a restore."""
    wanted = cluster.settings.restore
    return bool(
        wanted
        and wanted.rm_former_data
        and not pending(previous, cluster)
        and any(
            option(previous.step(instance.name, "restore-clean"), "--number") != str(wanted.number)
            for instance in previous.of_cluster(cluster.name)
            if instance.joined and not instance.lost
        )
    )


def changes(previous: LastUpdate, cluster: Cluster, now: datetime) -> Iterator[str]:
    """What happens to data."""
    if _deletes_former_data(previous, cluster):
        yield "each node DELETES ITS DATA FROM BEFORE THE RESTORE (rm_former_data)"
    if wanted := pending(previous, cluster):
        if wanted.backup:
            wanted = replace(wanted, backup=begun_source(previous, cluster) or wanted.backup)
        is_formed = previous.is_formed(cluster.name)
        keeps = ", and each node that has data keeps a copy" if is_formed else ""
        yield (
            f"ALL DATA IS REPLACED by {_source(wanted, now)}: later writes are lost, clients'"
            f" watches end, users and passwords become those of the inventory{keeps}"
        )
        yield from fencing.warnings(previous, cluster)
        if is_formed and cluster.settings.backup:
            yield (
                "THE CURRENT DATA IS NOT BACKED UP (skip_backup)"
                if wanted.skip_backup
                else "the current data is backed up before that"
            )


def _source(restore: Restore, now: datetime) -> str:
    if restore.survivor:
        return f"that of {restore.survivor}"
    if restore.kept:
        return f"the data kept in {restore.kept}"
    if restore.file:
        return f"the snapshot {restore.file}"
    name = BackupName.parse(restore.backup)
    if name is None:
        return "the newest backup"
    age = described_age(max(now.timestamp() - name.taken, 0))
    return f"the backup of {utc(name.taken)}, {age} old, at revision {name.revision}"
