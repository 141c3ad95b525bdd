"""Where a backup directory really is on this machine, and what else uses that place."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from etcd_component.agent.decide import backup_directory
from etcd_component.agent.runtime import claim_file
from etcd_component.agent.system import host
from etcd_component.agent.system import monitor_paths as monitor
from etcd_component.agent.system.paths import Paths, clusters

if TYPE_CHECKING:
    from pathlib import Path


def problem(directory: Path) -> str:
    """Why backups would be lost in this directory, and the fix; empty if they are safe."""
    unusable = {os.path.realpath(path): reason for path, reason in _unusable().items()}
    # A link on the way can be hidden or deleted, too.
    links = filter(os.path.islink, host.visited(directory))
    for path in (os.path.realpath(directory), *links):
        if conflict := backup_directory.conflict(path, unusable):
            return f"{directory} leads into {conflict}; {backup_directory.FIX}"
    return ""


def _unusable() -> dict[str, str]:
    """Includes the clusters and the monitor of other stacks."""
    unusable = dict(backup_directory.UNUSABLE)
    for cluster in clusters():
        if claimed := claim_file.read(Paths(cluster)):
            data = claimed.real_data or claimed.data
            unusable.update(backup_directory.of_instance(cluster, claimed.name, data))
    unusable.update(backup_directory.of_data("the monitor", monitor.recorded(monitor.REAL_DATA)))
    return unusable
