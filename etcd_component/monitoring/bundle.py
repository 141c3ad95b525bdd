"""All files that Prometheus or VictoriaMetrics needs to monitor clusters, by relative path."""

from collections.abc import Sequence
from dataclasses import asdict
from importlib import resources
from typing import Any

from etcd_component.model.monitor import RUNBOOK_URL, Monitor
from etcd_component.monitoring import targets, units
from etcd_component.monitoring.dashboards.grafana import grafana
from etcd_component.monitoring.dashboards.vmui import vmui
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.render.client_files import CA, CERTIFICATE, KEY
from etcd_component.shared.machine.monitor_paths import ALERTS, STORE

DIRECTORY = "/etc/etcd-monitoring"
"""Default directory of the files on the machine that reads them."""

RULES = ("recording", "alerting")
"""The rule files that are the same for all clusters."""


def files(
    clusters: Sequence[MonitoredCluster], directory: str, runbook_url: str = RUNBOOK_URL
) -> dict[str, str]:
    """All files by their paths below `directory`, the one from which they will be read."""
    return {
        **certificates(clusters),
        **config(clusters, directory, runbook_url),
        **{f"dashboards/grafana/{name}": text for name, text in grafana().items()},
        **vmui_dashboards(clusters),
    }


def monitor_files(monitor: Monitor, clusters: Sequence[MonitoredCluster]) -> dict[str, str]:
    """Units, targets, rules and the monitor's URL by name; certificates may be empty here."""
    return {
        STORE: units.store(monitor),
        ALERTS: units.alerts(monitor),
        "url": f"{monitor.own_url}\n",
        **config(clusters, units.DIRECTORY, monitor.runbook_url),
    }


def certificates(clusters: Sequence[MonitoredCluster]) -> dict[str, str]:
    """CA, client certificate and key for each cluster."""
    return {
        f"pki/{cluster.name}/{name}": text
        for cluster in clusters
        for name, text in ((CA, cluster.ca), (CERTIFICATE, cluster.cert), (KEY, cluster.key))
    }


def config(
    clusters: Sequence[MonitoredCluster], directory: str, runbook_url: str
) -> dict[str, str]:
    """Targets, scrape jobs and rules; none holds a secret."""
    target_lists = {}
    for cluster in clusters:
        target_lists[f"targets/{cluster.name}.yml"] = targets.targets(cluster)
        target_lists[f"targets-node/{cluster.name}.yml"] = targets.node_targets(cluster)
    return {
        **target_lists,
        **{f"rules/{name}.yml": rules(name, runbook_url) for name in RULES},
        "rules/model.yml": targets.model_rules(clusters, runbook_url),
        "scrape.yml": targets.scrape(clusters, directory),
    }


def vmui_dashboards(clusters: Sequence[MonitoredCluster]) -> dict[str, str]:
    """Dashboards for vmui, VictoriaMetrics' own user interface."""
    return {f"dashboards/vmui/{name}": text for name, text in vmui(clusters).items()}


def is_secret(path: str) -> bool:
    """Whether only the owner may read the file at this path."""
    return path.endswith(f"/{KEY}")


def rules(name: str, runbook_url: str = RUNBOOK_URL) -> str:
    """The text of one of `RULES`; its alerts link to their sections of the page `runbook_url`."""
    directory = resources.files("etcd_component.monitoring") / "rules"
    text = (directory / f"{name}.yml").read_text(encoding="utf-8")
    return text.replace(f"runbook_url: {RUNBOOK_URL}#", f"runbook_url: {runbook_url}#")


def output(cluster: MonitoredCluster) -> dict[str, Any]:
    """The stack output of one cluster: the fields of `MonitoredCluster`, and texts for people.

    The scrape jobs expect the files in `DIRECTORY`. `RULES` are the same for all stacks and left
    out.
    """
    values = asdict(cluster)
    for member in values["members"]:
        if member["zone"] is None:
            del member["zone"]
    return values | {
        "members": list(values["members"]),
        "targets": targets.targets(cluster),
        "scrape": targets.scrape([cluster], DIRECTORY),
        "model_rules": targets.model_rules([cluster]),
    }
