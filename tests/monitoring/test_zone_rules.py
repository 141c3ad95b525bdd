"""The margin of each zone and its alert, in Prometheus and VictoriaMetrics."""

import json
from dataclasses import replace

import pytest
import yaml

from dev.lab.cache import cache_home, locked
from etcd_component.monitoring import bundle
from etcd_component.monitoring.monitored_cluster import MonitoredCluster
from tests.monitoring.tools import run
from tests.unit.helpers.model.zoned import zoned

pytestmark = pytest.mark.slow

CASES = {
    # The model, the members that are down, the margins by zone, and the zones with an alert.
    "healthy": (zoned("11223"), [], [0, 0, 1], ""),
    "one-down": (zoned("aabbc"), [1], [0, -1, 0], "b"),
    "tie-breaker-down": (zoned("aabbc"), [5], [-1, -1, 1], "ab"),
    "no-tolerance-at-all": (zoned("abc"), [3], [-1, -1, 0], ""),
    "never-tolerant": (zoned("aaabc"), [5], [-2, 0, 1], ""),
    "one-zone": (zoned("aaa"), [], [-2], ""),
    "learner": (zoned("abcd", learner=4), [], [0, 0, 0], ""),
}
CLUSTERS = [
    replace(MonitoredCluster.from_model(case[0], "", "", ""), name=name)
    for name, case in CASES.items()
]
FILES = bundle.config(CLUSTERS, "/unused", "https://runbook.example")


def series(metric, labels):
    return metric + "{" + ",".join(f'{key}="{value}"' for key, value in labels.items()) + "}"


def scenario(expression_key):
    scraped, margins, alerts = [], [], []
    for cls, (model, down, values, alerted) in CASES.items():
        for seq, target in enumerate(yaml.safe_load(FILES[f"targets/{cls}.yml"]), 1):
            assert target["labels"]["zone"] == model.instances[seq - 1].zone
            samples = f"{int(seq not in down)}+0x10"
            scraped.append({"series": series("up", target["labels"]), "values": samples})
        for zone, value in zip(sorted({each.zone for each in model.voters}), values, strict=True):
            labels = {"cls": cls, "zone": zone}
            margins.append({"labels": series("", labels), "value": value})
            if zone in alerted:
                missing = {"ins": f"etcd-{down[0]}"}
                alerts.append({"labels": series("", labels | missing), "value": 1})
    firing = 'ALERTS{alertname="EtcdNoFailureTolerance", alertstate="firing", severity="WARN"}'
    expected = {
        "max by (cls, zone) (etcd:zone:quorum_margin)": margins,
        f"max by (cls, zone, ins) ({firing})": alerts,
    }
    checks = [
        {"expr": expr, "eval_time": "8m", "exp_samples": samples}
        for expr, samples in expected.items()
    ]
    return {"interval": "1m", "input_series": scraped, expression_key: checks}


@pytest.mark.parametrize("language", ["promql", "metricsql"])
def test_margins_and_alerts(programs, tmp_path, language):
    names, file = ["model.yml", "recording.yml"], tmp_path / "test.yml"
    for name in names:
        (tmp_path / name).write_text(FILES[f"rules/{name}"])
    tests = [scenario(f"{language}_expr_test")]
    file.write_text(json.dumps({"rule_files": names, "evaluation_interval": "1m", "tests": tests}))
    if language == "promql":
        run(programs / "promtool", "check", "rules", "--lint-fatal", tmp_path / "model.yml")
        run(programs / "promtool", "test", "rules", file)
    else:
        with locked(cache_home() / ".vmalert-tool.lock"):
            run(programs / "vmalert-tool", "unittest", f"-files={file}", TMPDIR=str(tmp_path))
