"""Rules are valid for both engines, and each alert links to its runbook section."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest
import yaml

from etcd_component.monitoring import bundle

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
RUNBOOKS = (ROOT / "docs/alerts.md").read_text(encoding="utf-8")
SECTIONS = dict(re.findall(r"^### (\w+)\n(.*?)(?=^##|\Z)", RUNBOOKS, re.MULTILINE | re.DOTALL))
GROUPS = {name: yaml.safe_load(bundle.rules(name))["groups"] for name in bundle.RULES}
ALERTS = [rule for group in GROUPS["alerting"] for rule in group["rules"]]
RECORDS = [rule for group in GROUPS["recording"] for rule in group["rules"]]
SEVERITIES = {"0": "CRIT", "1": "WARN", "2": "INFO"}


@pytest.mark.parametrize("name", bundle.RULES)
def test_both_engines_accept_the_rules(programs: Path, tmp_path: Path, name: str) -> None:
    file = tmp_path / "rules.yml"
    file.write_text(bundle.rules(name))
    for program, *argv in (
        ("promtool", "check", "rules", "--lint=all", "--lint-fatal", str(file)),
        ("vmalert", "-dryRun", f"-rule={file}"),
    ):
        result = subprocess.run(
            [programs / program, *argv], capture_output=True, text=True, check=False
        )
        assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("rule", ALERTS, ids=lambda rule: rule["alert"])
def test_each_alert_has_a_severity_and_a_runbook_section(
    rule: dict[str, dict[str, str]],
) -> None:
    alert, labels, annotations = str(rule["alert"]), rule["labels"], rule["annotations"]
    assert SEVERITIES[labels["level"]] == labels["severity"]
    assert labels["category"] == "etcd"
    assert annotations["runbook_url"] == f"docs/alerts.md#{alert.lower()}"
    assert "{{ $labels." in annotations["summary"]
    assert "{{" not in annotations["description"]
    assert annotations["description"].endswith(".")
    assert SECTIONS[alert].startswith(f"**{labels['severity']}** ")


def test_each_runbook_section_belongs_to_an_alert() -> None:
    assert list(SECTIONS) == [rule["alert"] for rule in ALERTS]


def test_rule_names_are_unique() -> None:
    for names in ([rule["record"] for rule in RECORDS], [rule["alert"] for rule in ALERTS]):
        assert len(names) == len(set(names))


@pytest.mark.parametrize("with_chat", [False, True])
def test_alertmanager_accepts_the_documented_configuration(programs, tmp_path, with_chat):
    page = (ROOT / "examples/monitoring/README.md").read_text(encoding="utf-8")
    (config,) = re.findall(r"```yaml\n(global:\n.*?)```", page, re.DOTALL)
    if with_chat:
        routes, receiver = re.findall(r"```yaml\n(  (?:routes|- name):.*?)```", page, re.DOTALL)
        config = config.replace("\nroute:\n", f"\nroute:\n{routes}") + receiver
    file = tmp_path / "alertmanager.yml"
    file.write_text(config)
    result = subprocess.run(
        [programs / "amtool", "check-config", file], capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr
