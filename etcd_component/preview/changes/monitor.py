"""The changes to the monitor."""

from collections.abc import Iterator, Mapping, Sequence

from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Monitor, resource_names
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.plan.retained import STATE_ONLY, real_removal
from etcd_component.preview import retained
from etcd_component.shared.protocol.sections import join_sections, sections
from etcd_component.state.records.stack import StackRecord


def changes(
    previous: StackRecord, monitor: Monitor | None, clusters: Sequence[Cluster]
) -> Iterator[str]:
    """Whether the monitor is installed, changed, moved or removed."""
    monitors = previous.monitor.claimed
    current = resource_names.monitor_on(monitor.node.address) if monitor else ""
    if monitor and not monitor.lost:
        if monitor.former_address:
            monitors.pop(resource_names.monitor_on(monitor.former_address), None)
            yield f"The monitor moves to {monitor.node.address} with its data."
        elif current not in monitors:
            yield f"A monitor is set up on {monitor.node.address}."
        elif _differ(monitors[current].files, monitor, clusters):
            yield "The monitor gets new targets, rules or settings."
    for name, recorded in monitors.items():
        if name == current:
            continue
        address = resource_names.address_of_monitor(name)
        if recorded.lost:
            yield (
                f"The monitor on {address}, which is marked lost, is removed from the state only;"
                " nothing changes on its node."
            )
        elif recorded.retained:
            yield Text(
                "The monitor on {address} is {removed}: it keeps running with its data. {way}.",
                address=address,
                removed=STATE_ONLY,
                way=real_removal(),
            )
        else:
            unless = "".join(f"; {clause}" for clause in retained.if_deleted_with([recorded]))
            action = "deleted" if recorded.removes_data else "kept"
            yield f"The monitor on {address} is removed; its data is {action}{unless}."


def _differ(recorded: Mapping[str, str], monitor: Monitor, clusters: Sequence[Cluster]) -> bool:
    """Whether the recorded files differ from those that the monitor gets."""
    watched = [MonitoredCluster.from_model(cluster, "", "", "") for cluster in clusters]
    desired = sections(join_sections(bundle.monitor_files(monitor, watched)))
    return {name: text for name, text in recorded.items() if name != "end"} != desired
