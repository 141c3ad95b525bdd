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
    """Return all files by relative path. `directory` is where they will be read."""
    return {
        **certificates(clusters),
        **config(clusters, directory, runbook_url),
        **{f"dashboards/grafana/{name}": text for name, text in grafana().items()},
        **vmui_dashboards(clusters),
    }


def monitor_files(monitor: Monitor, clusters: Sequence[MonitoredCluster]) -> dict[str, str]:
    """Return the monitor's units, URL, targets, scrape jobs and rules, by name.

    The clusters' certificates are not used, so they may be empty.
    """
    return {
        STORE: units.store_unit(monitor),
        ALERTS: units.alerts_unit(monitor),
        "url": f"{monitor.own_url}\n",
        **config(clusters, units.DIRECTORY, monitor.runbook_url),
    }


def certificates(clusters: Sequence[MonitoredCluster]) -> dict[str, str]:
    """Return the CA, the client certificate and the key of each cluster, by path."""
    return {
        f"pki/{cluster.name}/{name}": text
        for cluster in clusters
        for name, text in ((CA, cluster.ca), (CERTIFICATE, cluster.cert), (KEY, cluster.key))
    }


def config(
    clusters: Sequence[MonitoredCluster], directory: str, runbook_url: str
) -> dict[str, str]:
    """Return the targets, scrape jobs and rules, by path. None of them holds a secret."""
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
    """Return the dashboards for vmui, VictoriaMetrics' own user interface, by path."""
    return {f"dashboards/vmui/{name}": text for name, text in vmui(clusters).items()}


def is_secret(path: str) -> bool:
    """Return whether only the owner may read the file at this path."""
    return path.endswith(f"/{KEY}")


def rules(name: str, runbook_url: str = RUNBOOK_URL) -> str:
    """Return the text of one of `RULES`, with its alerts linked to the page `runbook_url`."""
    directory = resources.files("etcd_component.monitoring") / "rules"
    text = (directory / f"{name}.yml").read_text(encoding="utf-8")
    return text.replace(f"runbook_url: {RUNBOOK_URL}#", f"runbook_url: {runbook_url}#")


def output(cluster: MonitoredCluster) -> dict[str, Any]:
    """Return a cluster's stack output: the fields of `MonitoredCluster`, and rendered files.

    The scrape jobs expect the files in `DIRECTORY`. `RULES` are left out, because they are the same
    for all stacks.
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
