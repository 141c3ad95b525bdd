"""The configuration files of the monitor's machine. None holds a secret."""

from collections.abc import Sequence

from etcd_component.agent.system.monitor_paths import ALERTS, STORE
from etcd_component.model import Monitor
from etcd_component.monitoring import bundle, units
from etcd_component.monitoring.monitored_cluster import MonitoredCluster


def files(monitor: Monitor, clusters: Sequence[MonitoredCluster]) -> dict[str, str]:
    """Units, targets, rules and the monitor's URL by name; certificates may be empty here."""
    return {
        STORE: units.store(monitor),
        ALERTS: units.alerts(monitor),
        "url": f"{monitor.own_url}\n",
        **bundle.config(clusters, units.DIRECTORY, monitor.runbook_url),
    }
