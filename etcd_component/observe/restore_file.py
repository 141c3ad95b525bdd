"""Checking the local snapshot of a pending restore, before it is uploaded."""

import os
from collections.abc import Iterator
from pathlib import Path

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Restore
from etcd_component.plan.restore import pending
from etcd_component.shared.backups.age import is_encrypted
from etcd_component.shared.machine.finding import Finding
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.restoring import over_quota
from etcd_component.ssh import paths
from etcd_component.state.records.cluster import ClusterRecord


def problems(previous: ClusterRecord, cluster: Cluster) -> Iterator[Finding]:
    """A problem if the snapshot on this machine cannot be restored."""
    wanted = pending(previous, cluster)
    if wanted and wanted.file and (fault := _fault(wanted, cluster.settings.quota_bytes)):
        yield Finding(Text("{etcd_restore}: {problem}", problem=fault.problem), fault.fix)


def _fault(wanted: Restore, quota: int) -> Finding | None:
    """Problem and fix; None if the file can be restored."""
    file = Path(wanted.file)
    if not paths.is_file(file):
        return Finding(
            f"{file.name} is neither latest, nor the name of a backup or an instance, nor a file",
            by_hand(Action.LOOK, "`etcd-cluster backups` lists the backups"),
        )
    if not os.access(file, os.R_OK):
        return Finding(
            f"{file} cannot be read", by_hand(Action.OTHER, "give your user access to it")
        )
    if is_encrypted(file):
        fix = by_hand(Action.OTHER, "add its passphrase or identity")
        return None if wanted.keys else Finding(f"{file.name} is encrypted", fix)
    try:
        return over_quota(file.name, database_file.check(file).size, quota)
    except (database_file.Damaged, OSError) as error:
        fix = by_hand(Action.OTHER, "copy it again, or set `from` to another snapshot")
        return Finding(f"{file.name} cannot be restored: {error}", fix)
