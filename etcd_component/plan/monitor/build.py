"""The decision whether the monitor is installed, changed, moved or removed."""

from collections.abc import Mapping, Sequence
from typing import Final

from etcd_component.model import Cluster, Monitor, resource_names
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.plan.monitor.types import (
    DeclaredMonitor,
    MonitorAction,
    MonitorPlan,
    RemovedMonitor,
)
from etcd_component.plan.pki import validity
from etcd_component.shared.protocol.sections import join_sections, split_sections
from etcd_component.state.records.monitor import MonitorMachine, MonitorRecord

_CA_DAYS: Final = 7300
_CERTIFICATE_DAYS: Final = 800
"""The validity of the monitor's certificate. Browsers refuse more than 825 days."""


def plan_monitor(
    previous: MonitorRecord, monitor: Monitor | None, clusters: Sequence[Cluster], now: float
) -> MonitorPlan:
    """Plan the monitor of these clusters, and the removal of any other."""
    staying = {resource_names.monitor_on(monitor.node.address)} if monitor else set()
    if monitor and monitor.former_address and not monitor.lost:
        staying.add(resource_names.monitor_on(monitor.former_address))
    removed = tuple(
        RemovedMonitor(
            resource_names.address_of_monitor(name),
            is_lost=machine.lost,
            is_retained=machine.retained,
            deletes_data=machine.removes_data,
            deleted_with=machine.deleted_with,
        )
        for name, machine in previous.claimed.items()
        if name not in staying
    )
    return MonitorPlan(
        _plan_declared(previous, monitor, clusters, now) if monitor else None, removed
    )


def _plan_declared(
    previous: MonitorRecord, monitor: Monitor, clusters: Sequence[Cluster], now: float
) -> DeclaredMonitor:
    monitored = [MonitoredCluster.from_model(cluster, "", "", "") for cluster in clusters]
    files = bundle.monitor_files(monitor, monitored)
    machine = previous.machine(
        resource_names.monitor_on(monitor.former_address or monitor.node.address)
    )
    return DeclaredMonitor(
        model=monitor,
        action=_action(machine, monitor, files),
        files=files,
        first_address=machine.first_address,
        ca_validity=validity.build_plan(previous.ca, _CA_DAYS, now),
        certificate_validity=validity.build_plan(previous.certificate, _CERTIFICATE_DAYS, now),
    )


def _action(machine: MonitorMachine, monitor: Monitor, files: Mapping[str, str]) -> MonitorAction:
    if monitor.lost:
        return MonitorAction.IGNORE_LOST
    if monitor.former_address:
        return MonitorAction.MOVE
    if not machine.is_claimed:
        return MonitorAction.INSTALL
    installed = {name: text for name, text in machine.files.items() if name != "end"}
    is_same = installed == split_sections(join_sections(files))
    return MonitorAction.KEEP if is_same else MonitorAction.RECONFIGURE
