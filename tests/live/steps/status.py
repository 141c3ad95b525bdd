"""`status` reports drift and faults of a running cluster, and the edits that repair them."""

from __future__ import annotations

from dev.nodes.inspection import FIRST, processes, shell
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


def founders_start_with_parallel_1(stack, nodes, connect):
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


def status_of_a_new_stack_says_to_run_up(stack):
    new = stack.status()
    assert new.status == 3
    assert "has no cluster yet; run `etcd-cluster up " in new.text


def status_reports_drift_and_etcd_repair_reverts_it(stack, nodes, connect):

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
    shell(nodes, FIRST + 2, "rm /etc/systemd/system/etcd.service.d/nice.conf")
    shell(nodes, FIRST + 2, "systemctl daemon-reload")
