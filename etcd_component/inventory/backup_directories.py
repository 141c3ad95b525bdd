"""The check that backups go to directories which outlive the cluster."""

from collections.abc import Iterator, Sequence

from etcd_component.agent.decide import backup_directory
from etcd_component.inventory.builder import ClusterBuilder
from etcd_component.model import BackupTarget, Instance, Monitor, Node
from etcd_component.model.errors import Diagnostics


def check(
    clusters: Sequence[ClusterBuilder], monitor: Monitor | None, diagnostics: Diagnostics
) -> None:
    """Report each target in an unusable directory. Nodes check for links and other stacks."""
    instances = [instance for cluster in clusters for instance in cluster.cluster().present]
    nodes = [instance.node for instance in instances] + ([monitor.node] if monitor else [])
    for cluster in clusters:
        backup = cluster.settings.backup
        for target in backup.targets if backup else ():
            unusable = dict(backup_directory.UNUSABLE) if target.kind == "directory" else {}
            for node in _destinations(target, cluster, nodes):
                unusable = dict(_deleted_on(node, instances, monitor)) | unusable
            directory = target.options.get("directory", "")
            if conflict := backup_directory.conflict(directory, unusable):
                diagnostics.error(
                    f"{cluster.group.vars['etcd_backup'].location}.targets.{target.name}.directory",
                    f"backups in {directory} would be inside {conflict}",
                    backup_directory.FIX,
                )


def _destinations(
    target: BackupTarget, cluster: ClusterBuilder, nodes: Sequence[Node]
) -> list[Node]:
    """The machines of the stack that store the target's backups."""
    if target.kind == "directory":
        return [voter.node for voter in cluster.cluster().voters]
    return [node for node in nodes if node.address == target.options.get("host")]


def _deleted_on(
    node: Node, instances: Sequence[Instance], monitor: Monitor | None
) -> Iterator[tuple[str, str]]:
    for other in instances:
        if other.node.shares_machine_with(node):
            yield from backup_directory.of_instance(
                other.cluster, other.name, other.data_dir
            ).items()
    if monitor and monitor.node.shares_machine_with(node):
        yield from backup_directory.of_data("the monitor", monitor.data_dir).items()
