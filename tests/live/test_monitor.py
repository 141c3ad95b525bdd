"""The monitor on a node of the lab, with VictoriaMetrics and the clusters of a stack."""

from __future__ import annotations

import dataclasses
import urllib.error
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from dev.clients.monitor import Labels, MonitorClient, shorten_intervals
from dev.driver.secrets import Sampler, find_on_node, secret_patterns
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.lab.monitor import NUMBER
from dev.nodes.inspection import process, processes, shell
from tests.live import checks
from tests.live.alerts import FIRING, MEMBER_DOWN, NO_DELAYS, firing
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

LABELS = ("cls", "ins", "ip", "job")
INSTANCE_METRICS = "etcd_.*|etcd:ins:.*|up|scrape_.*|go_.*|process_.*|grpc_.*|os_.*|promhttp_.*"
CLUSTER_METRICS = "etcd:cls:.*"
UP_EXPRESSION = 'max by (cls, ins, ip, job) (up{job="etcd"})'
"""The definition of `etcd_up`, which has its value before the rule is evaluated."""

THREE = ("etcd-1", "etcd-2", "etcd-3")
UNITS = ("etcd-monitor", "etcd-monitor-alerts")


def test_series_have_the_labels_of_the_model_and_a_dead_member_raises_its_alert(
    nodes_with_monitor, project
):
    lab = nodes_with_monitor
    stack = project.stack(inventory(lab, 3))
    on_monitor = partial(shell, lab, NUMBER, check=False)
    with checks.proves("monitor-targets", on_monitor, {"10.10.10.10": lab.address(0)}):
        stack.up()
        monitor = MonitorClient.of(stack)
        shorten_intervals(lab, NO_DELAYS)
        monitor.await_series("etcd_up", lambda series: series == expected_up(lab, *THREE))
    assert_series_have_all_labels(monitor, 3)
    assert_all_panels_show_data(monitor, "etcd", *THREE)
    monitor.await_series(FIRING, lambda series: not firing(series) & MEMBER_DOWN)

    shell(lab, 12, "systemctl kill -s KILL etcd; systemctl stop etcd")
    monitor.await_series(FIRING, lambda series: firing(series) >= MEMBER_DOWN)


def test_monitor_scrapes_all_instances_and_its_removal_leaves_only_data(
    nodes_with_monitor: Lab, project: Project, tmp_path: Path
) -> None:
    stack = project.stack(
        two_clusters(nodes_with_monitor) | {"etcd_monitor": {"host": nodes_with_monitor.address(4)}}
    )
    assert_old_debian_is_rejected(nodes_with_monitor, stack)

    # The monitor of the site file. Its creation is killed while the package is unpacked.
    stack.write(two_clusters(nodes_with_monitor))
    stack.kill_up_when(f"monitor-{nodes_with_monitor.naming.address(NUMBER)}-software creating")
    stack.up()
    assert stack.up().changed == {}

    monitor = MonitorClient.of(stack)
    shorten_intervals(nodes_with_monitor)
    monitor.await_series(
        "etcd_up", lambda series: series == expected_up(nodes_with_monitor, *THREE, "dev-1")
    )
    assert_series_have_all_labels(monitor, 4)
    assert_all_panels_show_data(monitor, "dev", "etcd", "dev-1", *THREE)
    with stack.dashboards() as url:
        through_ssh = dataclasses.replace(monitor, url=url)
        through_ssh.await_series(
            "etcd_up", lambda series: series == expected_up(nodes_with_monitor, *THREE, "dev-1")
        )

    # A member dies and a cluster is removed; then the member returns and another one joins. The
    # monitor follows without a restart.
    before = [process(nodes_with_monitor, NUMBER, unit) for unit in UNITS]
    shell(nodes_with_monitor, 12, "systemctl kill -s KILL etcd; systemctl stop etcd")
    monitor.await_series('up{ins="etcd-3", job="etcd"} == 0', bool)
    stack.write(inventory(nodes_with_monitor, 3))
    with Sampler(secret_patterns(project.secrets)) as sampler:
        outcome = stack.up()
    assert sampler.matches == set()
    assert f"{nodes_with_monitor.address(2)}:2379: " in outcome.text
    dead = expected_up(nodes_with_monitor, *THREE) | expected_up(
        nodes_with_monitor, "etcd-3", value=0
    )
    monitor.await_series("etcd_up", lambda series: series == dead)
    assert shell(nodes_with_monitor, NUMBER, "ls /etc/etcd-monitor/pki") == "etcd"

    shell(nodes_with_monitor, 12, "systemctl start etcd")
    stack.write(inventory(nodes_with_monitor, 4))
    stack.save_plan()
    stack.up()
    monitor.await_series(
        UP_EXPRESSION,
        lambda series: series == without_name(expected_up(nodes_with_monitor, *THREE, "etcd-4")),
    )
    assert [process(nodes_with_monitor, NUMBER, unit) for unit in UNITS] == before
    assert find_on_node(secret_patterns(project.secrets), nodes_with_monitor, NUMBER) == []

    remove_monitor(nodes_with_monitor, stack, tmp_path)


def two_clusters(lab: Lab) -> dict[str, Any]:
    """The configuration of a cluster of three and one of a single instance."""
    config: dict[str, Any] = inventory(lab, 3)
    dev = {"hosts": {lab.address(4): {"etcd_seq": 1}}, "vars": {"etcd_cluster": "dev"}}
    return {"inventory": {**config["inventory"], "dev": dev}}


def assert_old_debian_is_rejected(lab: Lab, stack: Stack) -> None:
    """A node with Debian 12 is rejected as monitor, but the clusters are created."""
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "preflight failed for the monitor; no changes were made" in refused.text
    assert "use a machine with Debian 13 or newer" in refused.text
    for name in ("etcd", "dev"):
        assert f"{name}-access created" in refused.text
    assert shell(lab, 14, "ls -d /etc/etcd-monitor /usr/local/sbin/etcd-monitor || :") == ""


def assert_series_have_all_labels(monitor: MonitorClient, count: int) -> None:
    """All series of etcd have all labels, and queries need the password."""
    for names, labels in ((INSTANCE_METRICS, LABELS), (CLUSTER_METRICS, ("cls", "job"))):
        monitor.await_series(f'count({{__name__=~"{names}"}})', bool)
        for label in labels:
            assert monitor.query(f'{{__name__=~"{names}", {label}=""}}') == {}
    # On a busy machine, a missed scrape leaves a gap.
    monitor.await_series('{__name__="up", job="etcd"}', lambda series: len(series) == count)
    monitor.await_series('{__name__=~"grpc_.*", job="etcd"}', lambda series: len(series) > 100)
    # Node metrics have a scrape job, and so an `up`, of their own.
    for expression in (
        'etcd_node_membership{job="etcd", state="joined", exported_ins=""}',
        'up{job="etcd-node"}',
    ):
        monitor.await_series(expression, lambda series: list(series.values()) == [1] * count)
    with pytest.raises(urllib.error.HTTPError, match="401"):
        monitor.get("/api/v1/query", login=False, query="up")


def assert_all_panels_show_data(monitor: MonitorClient, *titles: str) -> None:
    """All expressions of the dashboards are valid and return data for healthy clusters."""
    boards = monitor.get("/vmui/custom-dashboards")["dashboardsSettings"]
    assert [board["title"] for board in boards] == ["all clusters", *titles]
    for board in boards:
        for row in board["rows"]:
            for panel in row["panels"]:
                for expression in panel["expr"]:
                    monitor.await_series(expression, bool)


def remove_monitor(lab: Lab, stack: Stack, directory: Path) -> None:
    """Remove the monitor from the site file: no member restarts, and the collected data remain."""
    site = directory / "site.yaml"
    lines = lab.site_file.read_text().splitlines(keepends=True)
    site.write_text("".join(line for line in lines if not line.startswith("etcd_monitor")))
    stack.environment["ETCD_SITE"] = str(site)
    before = processes(lab, 4)
    assert stack.up().changed.keys() == {"deleted"}
    assert processes(lab, 4) == before
    assert monitor_traces(lab) == ["/var/lib/etcd-monitor"]


def expected_up(lab: Lab, *names: str, value: float = 1) -> dict[Labels, float]:
    """The expected series of `etcd_up` for these instances."""
    positions = {"dev-1": 4} | {f"etcd-{seq}": seq - 1 for seq in range(1, 6)}
    return {
        frozenset(
            {
                "__name__": "etcd_up",
                "cls": name.rpartition("-")[0],
                "ins": name,
                "ip": lab.address(positions[name]),
                "job": "etcd",
            }.items()
        ): value
        for name in names
    }


def without_name(series: dict[Labels, float]) -> dict[Labels, float]:
    """The same series without their name, as an expression returns them."""
    return {
        frozenset(label for label in labels if label[0] != "__name__"): value
        for labels, value in series.items()
    }


def monitor_traces(lab: Lab) -> list[str]:
    """Everything of the monitor on its node, except the package."""
    return shell(
        lab,
        NUMBER,
        "ls -d /etc/etcd-monitor /run/etcd-monitor /usr/local/sbin/etcd-monitor"
        " /etc/systemd/system/etcd-monitor* /etc/systemd/system/*/etcd-monitor*"
        " /usr/sbin/policy-rc.d /var/lib/etcd-monitor 2>/dev/null;"
        " systemctl list-units --all --plain --no-legend 'etcd-monitor*' 'victoria-metrics*';"
        " pgrep -a 'victoria|vmalert'; :",
    ).splitlines()
