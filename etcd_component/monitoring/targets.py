"""Targets, scrape jobs, and rules that record the declared instances, rendered from the model.

Prometheus and VictoriaMetrics read the same files, so they use only what both support.
VictoriaMetrics, for example, has no `refresh_interval` in `file_sd_configs`, only a flag.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from etcd_component.model.monitor import RUNBOOK_URL
from etcd_component.monitoring.monitored_cluster import JOB, MonitoredCluster
from etcd_component.monitoring.zone_rules import zone_rules
from etcd_component.render import yaml_text
from etcd_component.render.client_files import CA, CERTIFICATE, KEY

NODE_JOB = "etcd-node"
"""The label `job` of `up` for node metrics, which are scraped separately from etcd's."""


def targets(cluster: MonitoredCluster) -> str:
    """Return the `file_sd_configs` file with each instance's etcd endpoint and labels."""
    return _target_list((member.target, member.labels(cluster.name)) for member in cluster.members)


def node_targets(cluster: MonitoredCluster) -> str:
    """Return the `file_sd_configs` file for node metrics; an empty list if there are none."""
    return _target_list(
        (member.exporter, member.labels(cluster.name, NODE_JOB))
        for member in cluster.members
        if member.exporter
    )


def scrape(clusters: Sequence[MonitoredCluster], directory: str) -> str:
    """Return the scrape jobs: one for etcd and one for node metrics for each cluster.

    Clusters cannot share a job, because each has its own CA and certificate. Job names must be
    unique, so the label `job` comes from the targets. `directory` is where the files will be read.
    """
    jobs = [job for cluster in clusters for job in _jobs(cluster.name, directory)]
    return yaml_text.dump({"scrape_configs": jobs})


def _jobs(cluster: str, directory: str) -> Iterator[dict[str, Any]]:
    pki = f"{directory}/pki/{cluster}"
    yield _job(f"{JOB}-{cluster}", f"{directory}/targets/{cluster}.yml") | {
        "scheme": "https",
        "tls_config": {
            "ca_file": f"{pki}/{CA}",
            "cert_file": f"{pki}/{CERTIFICATE}",
            "key_file": f"{pki}/{KEY}",
        },
    }
    yield _job(f"{NODE_JOB}-{cluster}", f"{directory}/targets-node/{cluster}.yml") | {
        # Give the node's metrics the same `job` as etcd's. Relabelling does not affect `up`, so
        # each instance keeps one `up` for etcd and one for its node. The node also writes the
        # labels cls, ins and ip itself, for textfile collectors. Drop those copies and keep the
        # target's labels, because over plain HTTP a response could claim to be another instance.
        "metric_relabel_configs": [
            {"target_label": "job", "replacement": JOB},
            {"action": "labeldrop", "regex": "exported_(cls|ins|ip)"},
        ],
    }


def _job(name: str, file: str) -> dict[str, Any]:
    return {
        "job_name": name,
        "scrape_interval": "10s",
        "scrape_timeout": "8s",
        "file_sd_configs": [{"files": [file]}],
    }


def model_rules(clusters: Sequence[MonitoredCluster], runbook_url: str = RUNBOOK_URL) -> str:
    """Return the zone rules, and rules that record each declared instance.

    Alerts compare the recorded instances with those that are up.
    """
    groups = [
        {
            "name": f"etcd-model-{cluster.name}",
            "rules": [*_instance_rules(cluster), *zone_rules(cluster, runbook_url)],
        }
        for cluster in clusters
    ]
    return yaml_text.dump({"groups": groups})


def _instance_rules(cluster: MonitoredCluster) -> Iterator[dict[str, Any]]:
    for member in cluster.members:
        labels = member.labels(cluster.name) | {"role": member.role, "version": cluster.version}
        yield {"record": "etcd_model_instance", "expr": "vector(1)", "labels": labels}


def _target_list(entries: Iterable[tuple[str, dict[str, str]]]) -> str:
    return yaml_text.dump([{"targets": [target], "labels": labels} for target, labels in entries])
