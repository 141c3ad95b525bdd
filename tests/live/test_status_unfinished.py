"""`status` after a power cut and during half-done operations: its advice leads out of each."""

from __future__ import annotations

import pytest

from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.lab.releases import DEFAULT, PREVIOUS
from dev.nodes.inspection import FIRST, shell
from dev.waiting import eventually
from tests.live.conftest import inventory
from tests.live.data import WIPE
from tests.live.runs import assert_refused, destroy
from tests.live.status import StatusReport, apply_edits, read_status

pytestmark = pytest.mark.slow


def half_done(stack: Stack, operation: str) -> StatusReport:
    report = read_status(stack)
    assert report.cluster["under_way"] == [operation], report.cluster
    assert report.cluster["findings"][0]["key"] == f"{operation}-unfinished"
    return report


def assert_healthy(stack: Stack) -> None:
    eventually("all members are healthy", lambda: read_status(stack).cluster["healthy_voters"] == 3)
    assert read_status(stack).cluster["findings"] == []


def test_status_names_the_way_out(nodes: Lab, project: Project) -> None:
    stack = project.running(inventory(nodes, 3, etcd_version=PREVIOUS))

    for node in range(FIRST, FIRST + 3):
        nodes.kill(node)
    nodes.start(FIRST)
    eventually("etcd runs", lambda: shell(nodes, FIRST, "pidof etcd", check=False))
    report = read_status(stack)
    (waiting,) = (each for each in report.cluster["findings"] if each["key"] == "unit-down")
    assert waiting["message"].endswith("start another machine: etcd-2 or etcd-3")
    assert report.cluster["edits"] == []
    nodes.start(FIRST + 1)
    nodes.start(FIRST + 2)
    assert_healthy(stack)

    shell(nodes, FIRST + 2, WIPE)
    config = stack.config
    config["inventory"]["etcd"]["hosts"][nodes.address(2)]["etcd_repair"] = 1
    stack.write(config)
    assert stack.up(check=False).status != 0
    report = half_done(stack, "repair")
    assert report.cluster["edits"] == [f"{nodes.address(2)}: {{ etcd_seq: 3, etcd_rejoin: 1 }}"]
    apply_edits(stack, report)
    stack.up()
    assert_healthy(stack)

    stack.edit(etcd_version=DEFAULT)
    stack.kill_up_when(" etcd-1-rollout updated ")
    assert half_done(stack, "upgrade").cluster["edits"] == []
    stack.up()

    shell(nodes, FIRST, "echo safeguard=true >/etc/etcd/etcd/guard")
    assert_refused(destroy(stack), "etcd-1 is protected")
    report = half_done(stack, "destroy")
    assert (report.exit, report.cluster["healthy_voters"]) == (1, 3)
    assert report.findings == {("", "destroy-unfinished")}
    stack.up()
    assert_healthy(stack)
