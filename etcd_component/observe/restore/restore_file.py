"""The check of a pending restore's local snapshot file, before it is uploaded."""

import os
from dataclasses import replace
from pathlib import Path

from etcd_component.plan.observations import SnapshotFile
from etcd_component.plan.types import StackPlan
from etcd_component.shared.backups.age import is_encrypted
from etcd_component.shared.restore import database_file
from etcd_component.ssh.workstation import paths


def observe(stack: StackPlan) -> dict[str, SnapshotFile]:
    """Read the file of each cluster that restores one."""
    return {
        plan.cluster.name: _read(Path(plan.restore.wanted.file))
        for plan in stack.clusters
        if plan.restore and plan.restore.wanted.file
    }


def _read(file: Path) -> SnapshotFile:
    found = SnapshotFile(str(file), file.name)
    if not paths.is_file(file):
        return replace(found, exists=False)
    if not os.access(file, os.R_OK):
        return replace(found, is_readable=False)
    if is_encrypted(file):
        return replace(found, is_encrypted=True)
    try:
        return replace(found, size=database_file.check(file).size)
    except (database_file.Damaged, OSError) as error:
        return replace(found, damage=str(error))
