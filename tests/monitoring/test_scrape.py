"""Prometheus and VictoriaMetrics accept the scrape jobs and the list of targets."""

from __future__ import annotations

import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from dev.authority import Authority
from etcd_component.cli import atomic_write
from etcd_component.monitoring.bundle import files
from etcd_component.monitoring.monitored_cluster import MonitoredCluster, MonitoredMember

pytestmark = pytest.mark.slow


@pytest.fixture
def scrape(tmp_path: Path) -> Path:
    """The scrape jobs of two clusters, with all files that they refer to."""
    members = tuple(
        MonitoredMember(f"etcd-{seq}", ip, f"{host}:2379", "voter", f"{host}:2381")
        for seq, (ip, host) in enumerate(
            [("10.10.10.10", "10.10.10.10"), ("fd00::1", "[fd00::1]"), ("a.example", "a.example")],
            start=1,
        )
    )
    signer = Authority()
    first = MonitoredCluster("etcd", "3.6.14", members, signer.pem, *signer.issue_client())
    # A name that YAML could read as a number, and a member without node metrics.
    second = replace(first, name="1e3", members=(replace(members[0], exporter=None),))
    contents = files([first, second], str(tmp_path))
    for path in contents:
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
    atomic_write.write_files(tmp_path, contents)
    return tmp_path / "scrape.yml"


def test_prometheus_accepts_the_scrape_jobs_and_their_targets(scrape: Path, programs: Path) -> None:
    output = run(programs / "promtool", "check", "config", str(scrape))
    assert "SUCCESS" in output


def test_victoriametrics_accepts_the_scrape_jobs(scrape: Path, programs: Path) -> None:
    output = run(
        programs / "victoria-metrics",
        "-dryRun",
        "-promscrape.config.strictParse",
        f"-promscrape.config={scrape}",
    )
    assert "-promscrape.config is ok" in output


def run(program: Path, *argv: str) -> str:
    result = subprocess.run(
        [program, *argv],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
        timeout=60,
    )
    assert result.returncode == 0, result.stdout
    return result.stdout
