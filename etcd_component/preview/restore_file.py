"""Checking the local snapshot of a pending restore, before it is uploaded."""

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from etcd_component.agent.backup import encryption
from etcd_component.agent.decide.restoring import over_quota
from etcd_component.agent.etcd import database_file
from etcd_component.model import Cluster, Restore
from etcd_component.model.errors import ConfigurationError
from etcd_component.plan.restore import pending
from etcd_component.ssh import paths
from etcd_component.state.last_update import LastUpdate


def refusals(previous: LastUpdate, clusters: Sequence[Cluster]) -> Iterator[ConfigurationError]:
    """An error for each snapshot on this machine that cannot be restored."""
    for cluster in clusters:
        if (wanted := pending(previous, cluster)) and wanted.file:
            yield from _file_errors(f"cluster {cluster.name}", wanted, cluster.settings.quota_bytes)


def _file_errors(location: str, wanted: Restore, quota: int) -> Iterator[ConfigurationError]:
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
