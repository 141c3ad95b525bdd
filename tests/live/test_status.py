"""`status` reports drift and faults of a running cluster, and the edits that repair them."""

from __future__ import annotations

import pytest

from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import Connect, inventory
from tests.live.status import apply_edits, read_status

DRIFT = {
    # Runs with a setting that is not the stack's: the only member that must restart.
    1: "sed -i 's/^snapshot-count: .*/snapshot-count: 5000/' /etc/etcd/etcd/etcd.yaml"
    " && systemctl restart etcd",
    # Many files differ, while etcd runs as before.
    2: "cd /etc/etcd/etcd && systemctl disable -q etcd && rm /usr/local/sbin/etcd-node claim"
    " && sed -i 's/^RestartSec=.*/RestartSec=9s/' /etc/systemd/system/etcd.service"
    " && cp pki/ca.crt pki/ca.old && cat pki/ca.old pki/server.crt >pki/ca.crt"
    " && rm -r /opt/etcd/versions/*",
    # Serves a certificate that is not the stack's.
    3: "cd /etc/etcd/etcd/pki && cp ca.crt server.crt"
    " && printf '[Service]\\nNice=1\\n' >/etc/systemd/system/etcd.service.d/nice.conf"
    " && systemctl daemon-reload && ln -sfn ../versions/3.6.0 /opt/etcd/clusters/etcd",
}


def create_with_parallel_1(nodes: Lab, stack: Stack, connect: Connect) -> None:
    """With that option, no founder can wait for one that Pulumi creates later."""
    up = ("up", "--yes", "--skip-preview", "--parallel", "1")
    first = stack.pulumi(*up)
    stack.collect_secrets()

    assert "started as a founder; " in first.text
    assert "not begun yet" in first.text
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")
    for position in range(3):
        text = nodes.exec(10 + position, "cat", "/etc/etcd/etcd/etcd.yaml").stdout
        assert "initial-cluster-state: existing" in text

    before = processes(nodes, 3)
    again = stack.pulumi(*up)
    assert again.changed == {}, again.text
    assert processes(nodes, 3) == before
    # Later previews do not distinguish the founders that started first.
    assert "No changes to members" in stack.preview().text


def test_status_reports_drift_and_etcd_repair_reverts_it(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 3))
    new = stack.status()
    assert new.status == 3
    assert "has no cluster yet; run `etcd-cluster up " in new.text
    create_with_parallel_1(nodes, stack, connect)

    report = read_status(stack.patient)
    assert (report.exit, report.findings) == (0, set())
    assert [member["inspected"] for member in report.cluster["members"]] == [True] * 3
    assert sorted(member["role"] for member in report.cluster["members"]) == [
        "leader",
        "voter",
        "voter",
    ]
    assert "\x1b" not in stack.status().text

    for seq, script in DRIFT.items():
        shell(nodes, FIRST + seq - 1, script)
    connect(stack)("put", "written", "meanwhile")
    before = processes(nodes, 3)

    report = read_status(stack.patient)
    assert report.exit == 1
    keys = {
        1: {"settings", "restart-pending"},
        2: {"unit", "unit-disabled", "unit-not-loaded", "program", "owner", "ca"}
        | {"version-linked", "restart-pending"},
        3: {"certificate", "drop-in", "version-linked", "restart-pending"},
    }
    assert {
        finding
        for finding in report.findings
        if finding[1] not in {"certificate-served", "no-answer"}
    } == {(f"etcd-{seq}", key) for seq, own in keys.items() for key in own}
    assert "+ snapshot-count: 5000" in str(report.cluster["findings"])
    assert report.cluster["edits"] == [
        f"{nodes.address(seq - 1)}: {{ etcd_seq: {seq}, etcd_repair: 1 }}" for seq in (1, 2, 3)
    ]
    # Without SSH, status only checks the API of etcd, which works as before.
    without_ssh = read_status(stack.patient, "--no-ssh")
    assert {key for _, key in without_ssh.findings} <= {"certificate-served", "no-answer"}

    apply_edits(stack, report)
    repaired = stack.up()
    assert "etcd-1: restarted" in repaired.text
    report = read_status(stack.patient)
    assert (report.exit, report.findings) == (0, {("etcd-3", "drop-in")})
    assert processes(nodes, 3)[0] != before[0]
    assert processes(nodes, 3)[1:] == before[1:]
    assert stack.up().changed == {}
    connect(stack).assert_one_healthy_cluster("etcd-1", "etcd-2", "etcd-3")


@pytest.mark.slow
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
