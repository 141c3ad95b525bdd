"""Reads the report of `etcd-cluster status`, and follows its advice."""

from __future__ import annotations

import json
import subprocess
import time
from dataclasses import dataclass
from typing import Any

from dev.driver.stack import Stack
from tests.support.clusters.status_json import violations


@dataclass(frozen=True)
class StatusReport:
    """The JSON output of `status`, with its exit status and duration."""

    exit: int
    seconds: float
    document: dict[str, Any]

    @property
    def cluster(self) -> dict[str, Any]:
        (cluster,) = self.document["clusters"]
        assert isinstance(cluster, dict)
        return cluster

    @property
    def findings(self) -> set[tuple[str, str]]:
        """The member and the key of each finding."""
        return {(finding["member"], finding["key"]) for finding in self.cluster["findings"]}


def read_status(stack: Stack, *argv: str) -> StatusReport:
    start = time.monotonic()
    outcome = stack.status("--json", *argv)
    return StatusReport(outcome.status, time.monotonic() - start, json.loads(outcome.text))


def assert_status_is_healthy(stack: Stack) -> None:
    report = read_status(stack.patient)
    assert report.exit == 0, report.document
    assert violations(report.document) == []


def apply_edits(stack: Stack, report: StatusReport) -> None:
    """Apply the edits that `status` suggests to the inventory."""
    config = stack.config
    hosts = config["inventory"]["etcd"]["hosts"]
    for line in report.cluster["edits"]:
        address, _, number = line.partition(":")
        assignments = number.strip(" {}").split(", ")
        hosts[address] = {
            key: int(value) for key, value in (assignment.split(": ") for assignment in assignments)
        }
    stack.write(config)


def type_in(stack, line, etcdctl):
    # The status ran with the fork server's PULUMI_HOME, which records the selected stack.
    forked = stack.project.forked.get(stack.project.program, {})
    home = {name: value for name, value in forked.items() if name == "PULUMI_HOME"}
    environment = stack.project.environment | stack.environment | home
    environment["PATH"] = f"{etcdctl.parent}:{environment['PATH']}"
    subprocess.run(["sh", "-c", line], cwd=stack.project.program, env=environment, check=True)
