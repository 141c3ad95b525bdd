"""Each alert fires when it should, and only then, in Prometheus and VictoriaMetrics.

All cases run together, each as a cluster of its own, so they also test that clusters do not mix.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from dev.lab.cache import cache_home, locked
from etcd_component.monitoring import bundle
from tests.monitoring.cases import CASES, SPARED, Firing
from tests.monitoring.series import MINUTES, Series
from tests.monitoring.tools import run

pytestmark = pytest.mark.slow

RULES = {name: yaml.safe_load(bundle.rules(name))["groups"] for name in bundle.RULES}
GROUPS = {rule["alert"]: group["name"] for group in RULES["alerting"] for rule in group["rules"]}
ALERTS: dict[str, dict[str, Any]] = {
    rule["alert"]: rule for group in RULES["alerting"] for rule in group["rules"]
}
Fired = list[tuple[str, Firing, dict[str, str]]]
"""Cluster, alert, labels of the instance."""


def played(cases) -> tuple[Series, Fired]:
    series = Series()
    fired: Fired = []
    for case in cases:
        cls = case.__name__
        for firing in case(series, cls):
            fired.append((cls, firing, series.member(cls, firing.seq)))
    return series, fired


@pytest.fixture(scope="session")
def monitor(tmp_path_factory) -> tuple[Path, Series, Fired]:
    """A directory with the rules of the cases' clusters, their series, and what they fire."""
    series, fired = played(CASES)
    directory = tmp_path_factory.mktemp("rules")
    declared = [cluster for cluster in series.clusters if cluster.version]
    for path, text in bundle.files(declared, str(directory)).items():
        if path.startswith("rules/"):
            (directory / Path(path).name).write_text(text)
    return directory, series, fired


def expected(alert: str, fired: Fired) -> list[dict[str, Any]]:
    """The expected firings of an alert for all clusters, in the format of the test tools."""
    rule = ALERTS[alert]
    return [
        {
            "exp_labels": rule["labels"] | member | firing.labels,
            "exp_annotations": rule["annotations"] | {"summary": firing.summary},
        }
        for cls, firing, member in fired
        if firing.alert == alert
    ]


def write(monitor: tuple[Path, Series, Fired], name: str, *, group_names: bool) -> Path:
    directory, series, fired = monitor
    checks = [
        {
            "eval_time": f"{MINUTES - 1}m",
            "alertname": alert,
            "exp_alerts": expected(alert, fired),
            **({"groupname": GROUPS[alert]} if group_names else {}),
        }
        for alert in ALERTS
    ]
    file = directory / f"{name}.yml"
    order = [
        *(f"etcd-model-{cluster.name}" for cluster in series.clusters if cluster.version),
        *(group["name"] for groups in RULES.values() for group in groups),
    ]
    # JSON is YAML, and is written ten times as fast.
    text = json.dumps(
        {
            "rule_files": ["model.yml", "recording.yml", "alerting.yml"],
            "evaluation_interval": "2m",
            "group_eval_order": order,
            "tests": [
                {
                    "interval": "1m",
                    "input_series": series.as_test_input(),
                    "alert_rule_test": checks,
                }
            ],
        }
    )
    file.write_text(text)
    return file


def test_prometheus_fires_exactly_the_expected_alerts(
    programs: Path, monitor: tuple[Path, Series, Fired]
) -> None:
    file = write(monitor, "prometheus", group_names=False)
    run(programs / "promtool", "test", "rules", file)


def test_victoriametrics_fires_exactly_the_expected_alerts(
    programs: Path, monitor: tuple[Path, Series, Fired]
) -> None:
    file = write(monitor, "victoriametrics", group_names=True)
    # It always uses the same port and the same directory in TMPDIR.
    with locked(cache_home() / ".vmalert-tool.lock"):
        run(programs / "vmalert-tool", "unittest", f"-files={file}", TMPDIR=str(file.parent))


def test_each_alert_has_a_firing_and_a_silent_case() -> None:
    _, fired = played(CASES)
    assert set(ALERTS) == {firing.alert for _, firing, _ in fired}
    fires = {(cls, firing.alert) for cls, firing, _ in fired}
    silent = {
        alert for alert, cases in SPARED.items() if any((cls, alert) not in fires for cls in cases)
    }
    assert set(ALERTS) == silent
