"""Compares the metrics that a member exports with those that rules and dashboards use."""

from __future__ import annotations

import re

import yaml

from dev.waiting import eventually
from etcd_component.monitoring import bundle
from etcd_component.monitoring.dashboards.boards import BOARDS
from tests.node.conftest import Cluster
from tests.node.members import Members

SINCE = {
    "etcd_network_known_peers": "3.6",
    "etcd_debugging_server_alarms": "3.6",
    "etcd_server_request_duration_seconds_bucket": "3.7",
}
"""Metrics that older releases lack. For these releases the rules use other metrics."""
NOT_FROM_ETCD = r"etcd_up|etcd_model_instance|etcd_node_\w+"
"""Metrics that rules record or the exporter of node metrics provides."""
LABELS = {
    "etcd_debugging_server_alarms": {"server_id", "alarm_type"},
    "etcd_network_active_peers": {"Local", "Remote"},
    "etcd_network_peer_round_trip_time_seconds_bucket": {"To", "le"},
    "etcd_server_id": {"server_id"},
    "etcd_server_request_duration_seconds_bucket": {"type", "success", "le"},
    "etcd_server_version": {"server_version"},
    "grpc_server_handled_total": {"grpc_service", "grpc_method", "grpc_type", "grpc_code"},
    "grpc_server_handling_seconds_bucket": {"grpc_service", "grpc_method", "grpc_type", "le"},
}
"""The labels that the rules use."""


def used_metrics() -> set[str]:
    """The names of the etcd metrics in rules and dashboards."""
    lines = [line for board in BOARDS for row in board.rows.values() for line in row]
    shown = [query.expr for line in lines for panel in line for query in panel.queries]
    rules = [
        rule["expr"]
        for name in bundle.RULES
        for group in yaml.safe_load(bundle.rules(name))["groups"]
        for rule in group["rules"]
    ]
    # Ignore names with a colon, which rules record, and label values in quotes.
    text = re.sub(r'"[^"]*"|\w+(:\w+)+', "", " ".join([*rules, *shown]))
    names = set(re.findall(r"\b(?:etcd|grpc|process|go)_\w+", text))
    names -= {"grpc_code", "grpc_method", "grpc_service", "grpc_type"}
    return {name for name in names if not re.fullmatch(NOT_FROM_ETCD, name)}


def exported(members: Members, seq: int) -> dict[str, set[str]]:
    """The metrics that a member exports, with the names of their labels."""
    connection = members.connect(seq)
    connection.request("GET", "/metrics")
    text = connection.getresponse().read().decode()
    connection.close()
    result: dict[str, set[str]] = {}
    for name, labels in re.findall(r"^(\w+)(?:\{(.*)\})? \S+$", text, re.MULTILINE):
        result.setdefault(name, set()).update(re.findall(r'(\w+)="', labels))
    return result


def assert_exports_the_used_metrics(cluster: Cluster, version: str) -> None:
    members = cluster(2, version=version).bootstrap(access=True)
    leader = members.leader()
    members.put(leader, "a", "b")
    assert members.get(leader, "a") == "b"
    raised = {"action": "ACTIVATE", "memberID": members.member_id(leader), "alarm": "NOSPACE"}
    members.call(leader, "maintenance/alarm", raised, members.token(leader))
    # Versions can be compared as text while major and minor version have one digit.
    expected = {name for name in used_metrics() if SINCE.get(name, "") <= version}
    assert len(expected) > 20
    result = eventually(
        "all metrics are exported",
        lambda: expected <= set(metrics := exported(members, leader)) and metrics,
        30,
    )
    for name, labels in LABELS.items():
        if name in expected:
            assert labels <= result[name], name
    assert used_metrics() - set(result) == {name for name in SINCE if name not in expected}
