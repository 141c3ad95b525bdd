"""`status` reports drift and faults of a running cluster, and the edits that repair them."""

from __future__ import annotations

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import Connect, inventory
from tests.live.status import read_status

pytestmark = pytest.mark.slow


def test_status_reports_lost_data_unknown_members_and_lost_quorum(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    absent = f"https://{nodes.naming.subnet}.99:2380"
    connect(stack).add_learner("stranger", absent)
    shell(nodes, FIRST + 2, "systemctl stop etcd && mv /data/etcd/member /data/lost")

    report = read_status(stack)
    assert report.exit == 1
    assert {key for _, key in report.findings} >= {"unknown-member", "data-lost", "no-answer"}
    assert report.cluster["edits"] == [f"{nodes.address(2)}: {{ etcd_seq: 3, etcd_rejoin: 1 }}"]
    assert (report.cluster["voters"], report.cluster["healthy_voters"]) == (3, 2)
    assert report.cluster["fault_tolerance"] == 0
    assert "DEGRADED." in report.cluster["verdict"]

    nodes.kill(FIRST + 1)
    # status does not need the outputs, which a failed update removes.
    stack.edit(etcd_heartbeat_interval=110)
    assert stack.up(check=False).status != 0
    report = read_status(stack)
    assert report.exit == 2
    assert report.seconds < 20
    assert report.cluster["verdict"].startswith("NO QUORUM. 0 of 3 voters healthy")
    # Without quorum no login works, so the list of members comes from the remaining node.
    assert report.cluster["voters"] == 3
    assert {("etcd-2", "no-answer"), ("etcd-2", "not-inspected")} <= report.findings
    assert "unknown-member" in {key for _, key in report.findings}
