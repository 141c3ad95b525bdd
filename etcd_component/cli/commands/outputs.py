"""The command `outputs`, which prints a stack's outputs.

The documented outputs are rebuilt from the state, because a user's own program may not export them.
"""

import json
from collections.abc import Mapping
from typing import Any

from etcd_component.advice.text import Text
from etcd_component.cli import terminal
from etcd_component.model import Cluster, resource_names, resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from etcd_component.render.client_files import ClientBundle
from etcd_component.shared.machine.monitor_paths import HTTP_USER
from etcd_component.state import backend
from etcd_component.state.clusters import clusters, exports, monitor
from etcd_component.state.decoding.stack import from_export
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.values import as_secret, replace_secrets, reveal
from etcd_component.status.collect import passwords


def run(stack: str, *, show_secrets: bool) -> None:
    """Print the program's own outputs, and the documented ones that it does not have."""
    try:
        exported = backend.export_state(stack)
        values = from_state(exported)
    except ReportedError as error:
        if show_secrets:
            raise
        exported, values = backend.export_state(stack, secrets=False), {}
        terminal.say(Text("outputs: only those that the program exports; {error}", error=error))
    values |= exports(exported)
    shown = reveal(values) if show_secrets else replace_secrets(values, lambda _: "[secret]")
    terminal.verbatim(json.dumps(shown, indent=2, sort_keys=True))


def read_revealed(stack: str) -> dict[str, Any]:
    """Return a stack's documented outputs, with secrets in plain text.

    Raises ReportedError if the stack has no cluster.
    """
    values: dict[str, Any] = reveal(from_state(backend.export_state(stack)))
    if "endpoints" not in values:
        raise ReportedError(
            Text("the stack {stack} has no cluster yet; run {pulumi:up}", stack=stack)
        )
    return values


def from_state(exported: Mapping[str, Any]) -> dict[str, Any]:
    """Return what `run_stack` would export, for the clusters that clients can log in to."""
    previous = from_export(exported, resource_types.CLUSTER)
    values = {name: value for name, value in exports(exported).items() if name == "runbook_url"}
    for cluster in clusters(previous, exports(exported)):
        for name, value in _cluster_outputs(previous.cluster(cluster.name), cluster).items():
            values.setdefault(name, {})[cluster.name] = value
    if found := monitor(exported):
        values |= {
            "monitor_url": found.url,
            "monitor_ca": found.ca,
            "monitor_user": found.password and HTTP_USER,
            "monitor_password": found.password and as_secret(found.password),
        }
    return values


def _cluster_outputs(previous: ClusterRecord, cluster: Cluster) -> dict[str, Any]:
    root, pki = previous.access.applied_root_password, previous.pki
    certificate, key = pki.certificate(resource_names.admin_certificate(cluster.name)).identity
    scraper = pki.certificate(resource_names.monitoring_certificate(cluster.name)).identity
    if not (root and key and all(scraper)):
        return {}
    # Join the CA bundles of all members, because they differ during a rotation.
    ca = "".join(
        dict.fromkeys(previous.instance(each.name).pki["ca.crt"] for each in cluster.instances)
    )
    accepted = passwords.find_accepted(previous)
    clients = {
        client.name: ClientBundle.for_client(
            client, cluster, accepted.get(client.name, ""), ca, *pair
        ).output
        for client in cluster.settings.clients
        for pair in [pki.certificate(resource_names.client(cluster.name, client.name)).identity]
    }
    return {
        "endpoints": list(cluster.endpoints),
        "client_urls": ",".join(cluster.client_urls),
        "members": cluster.member_addresses,
        "ca_cert": ca,
        "client_cert": certificate,
        "client_key": as_secret(key),
        "root_password": as_secret(root),
        "clients": as_secret(clients),
        "user_passwords": as_secret(accepted),
        "monitoring": as_secret(bundle.output(MonitoredCluster.from_model(cluster, ca, *scraper))),
    }
