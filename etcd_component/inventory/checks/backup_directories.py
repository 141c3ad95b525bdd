"""The check that backups go to directories which outlive the cluster."""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from etcd_component.advice.text import Text
from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.model import BackupTarget, Instance, Monitor, Node
from etcd_component.model.errors import Diagnostics
from etcd_component.shared.backups import backup_directory

_Machines = Mapping[object, Sequence[Instance]]
"""Instances by each of their `Node.machine_keys`."""
_LOOPBACK: Final = re.compile(r"localhost|127\.[\d.]+|::1")
_DEFAULT_FIX: Final = Text("use another data directory, or give {etcd_backup} another target")


def check(
    clusters: Sequence[ClusterBuilder], monitor: Monitor | None, diagnostics: Diagnostics
) -> None:
    """Report each backup target whose directory is unusable.

    Symbolic links and the directories of other stacks are checked later, on the nodes.
    """
    machines: dict[object, list[Instance]] = {}
    for instance in (each for cluster in clusters for each in cluster.cluster().present):
        for key in instance.node.machine_keys:
            machines.setdefault(key, []).append(instance)
    for cluster in clusters:
        backup = cluster.settings.backup
        for target in backup.targets if backup else ():
            destinations = _destinations(target, cluster, machines, monitor)
            unusable = dict(backup_directory.LOST) if destinations else {}
            if target.kind == "directory":
                unusable |= backup_directory.UNUSABLE
            for node in destinations:
                for path, what in _deletable_directories(node, machines, monitor).items():
                    unusable.setdefault(path, what)
            directory = target.options.get("directory", "")
            if conflict := backup_directory.conflict(directory, unusable):
                diagnostics.error(
                    f"{cluster.target_location(target.name)}.directory",
                    f"backups in {directory} would be inside {conflict}",
                    _DEFAULT_FIX if cluster.settings.backup_is_default else backup_directory.FIX,
                )


def _destinations(
    target: BackupTarget, cluster: ClusterBuilder, machines: _Machines, monitor: Monitor | None
) -> list[Node]:
    """Return the machines of the stack that store the target's backups."""
    if target.kind == "directory" or _LOOPBACK.fullmatch(target.options.get("host", "")):
        return [voter.node for voter in cluster.cluster().voters]
    host = target.options.get("host")
    nodes = [each.node for each in machines.get(host, ())] + ([monitor.node] if monitor else [])
    return [node for node in nodes if node.address == host]


def _deletable_directories(
    node: Node, machines: _Machines, monitor: Monitor | None
) -> dict[str, str]:
    deleted: dict[str, str] = {}
    for key in node.machine_keys:
        for other in machines.get(key, ()):
            deleted |= backup_directory.instance_directories(
                other.cluster, other.name, other.data_dir
            )
    if monitor and monitor.node.shares_machine_with(node):
        deleted |= backup_directory.data_directories("the monitor", monitor.data_dir)
    return deleted
