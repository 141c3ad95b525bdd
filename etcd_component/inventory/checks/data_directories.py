"""Checks that a data directory does not overlap with a directory that has another use.

A data directory is deleted with its instance, and any other files in it would be deleted too.
"""

from collections.abc import Mapping, Sequence
from pathlib import PurePosixPath
from typing import Final

from etcd_component.advice.text import Text
from etcd_component.inventory.building.builder import ClusterBuilder
from etcd_component.inventory.building.monitor import MonitorBuilder
from etcd_component.model import backup
from etcd_component.model.errors import Diagnostics
from etcd_component.model.monitor import DATA_DIRECTORY as MONITOR_DATA
from etcd_component.shared.machine import paths
from etcd_component.shared.machine.paths import overlap

_OWN: Final = {
    str(paths.SNAPSHOTS): "snapshots and copies of data",
    str(paths.FINAL_SNAPSHOTS): "final snapshots",
    str(paths.SOFTWARE / "clusters"): "etcd's programs",
    str(paths.SOFTWARE / "versions"): "etcd's programs",
}
"""The directories that this program uses on nodes, with what it keeps there.

Those below /etc are not listed, because `values.files` refuses a data directory there.
"""
_USUAL: Final = {
    MONITOR_DATA: "a monitor's metrics by default",
    backup.DIRECTORY: "backups by default",
}
"""The default directories of the monitor and of backups, with what is kept there.

This stack may not use them, but another stack or a later update may. So an overlap gets a warning
instead of an error.
"""
_FIX: Final = "use a separate directory, such as /data/etcd"


def check(
    clusters: Sequence[ClusterBuilder], monitor: MonitorBuilder | None, diagnostics: Diagnostics
) -> None:
    """Report each data directory that overlaps with a directory that this program uses.

    That is an error for a new instance. A running instance gets a warning, since its data cannot be
    moved. An overlap that may never cause a conflict also gets only a warning.
    """
    for cluster in clusters:
        for builder in cluster.instances:
            instance, data = builder.instance, builder.instance.data_dir
            recorded = cluster.previous.instances.get(instance.name)
            runs = cluster.settings.adopt or (recorded and recorded.is_claimed)
            if (problem := _describe_conflict(data, _OWN)) and not instance.lost:
                location = builder.vars["etcd_data"].location
                if runs:
                    diagnostics.warn(f"{location}: {problem}; replace the member, and {_FIX}")
                elif _would_share_files(data, clusters):
                    diagnostics.error(location, problem, _FIX)
                else:
                    diagnostics.warn(f"{location}: {problem}; {_FIX}")
            elif (problem := _describe_conflict(data, _USUAL)) and not instance.lost:
                fix = f"replace the member, and {_FIX}" if runs else _FIX
                diagnostics.warn(f"{builder.vars['etcd_data'].location}: {problem}; {fix}")
            if PurePosixPath(instance.textfile_dir or "/").is_relative_to(data):
                diagnostics.warn(
                    Text(
                        "{location} is inside {etcd_data}, which node_exporter cannot read. Use"
                        " the directory of its textfile collector",
                        location=builder.vars["etcd_textfile_dir"].location,
                    )
                )
    if monitor and (problem := _describe_conflict(monitor.monitor.data_dir, _OWN)):
        diagnostics.warn(f"{monitor.location}.data: {problem}; use a separate directory")


def _would_share_files(data: str, clusters: Sequence[ClusterBuilder]) -> bool:
    """Return whether `data` overlaps with a directory that these clusters really use.

    A path below an `_OWN` directory does not count if no cluster uses that path. An example is the
    directory of another etcd version.
    """
    for cluster in clusters:
        own = paths.Paths(cluster.name)
        used = (own.snapshots, own.current, paths.VERSIONS / cluster.settings.version)
        if any(overlap(data, str(each)) for each in used):
            return True
    return paths.FINAL_SNAPSHOTS.is_relative_to(data)


def _describe_conflict(directory: str, uses: Mapping[str, str]) -> str:
    for own, use in uses.items():
        if overlap(directory, own):
            return f"{directory} overlaps with {own}, where this program keeps {use}"
    return ""
