"""Corrupt data and wiped nodes: their report, repair and removal."""

from __future__ import annotations

import re

import pytest

from dev.driver.run import Outcome
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, process, processes, shell, traces
from tests.live.conftest import Connect, inventory
from tests.live.data import WIPE
from tests.live.hosts import names
from tests.live.status import apply_edits, read_status

pytestmark = pytest.mark.slow

CORRUPT = (
    "systemctl stop etcd; for page in $(seq 2 200); do printf '\\377\\376\\375\\374' |"
    " dd of=/data/etcd/member/snap/db bs=1 seek=$((page * 512)) conv=notrunc status=none"
    " 2>/dev/null; done; systemctl start --no-block etcd; sleep 4"
)
SILENT_SSH_PORT = (
    "systemctl stop ssh.socket ssh sshd 2>/dev/null; systemd-run -q --unit silent perl"
    ' -MIO::Socket::INET -e \'my $s = IO::Socket::INET->new(LocalAddr => "0.0.0.0:22",'
    " Listen => 9, ReuseAddr => 1) or die; my @all; while (1) { push @all, $s->accept }'"
)


def destroy_as_make_does(stack: Stack) -> Outcome:
    flags = ("--yes", "--skip-preview", "--skip-unreachable")
    result = stack._python("destroy", "-m", "etcd_component", "destroy", *flags, stack.name)
    return Outcome(result.returncode, result.stdout + result.stderr)


def test_edits_suggested_by_status_repair_corrupt_data_and_a_wiped_node(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.running(inventory(nodes, 3))
    cluster_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    for number in range(20):
        connect(stack)("put", f"key {number}", "x" * 3000)
    before = processes(nodes, 3)

    shell(nodes, FIRST + 1, CORRUPT)
    report = read_status(stack)
    assert ("etcd-2", "data-broken") in report.findings
    assert report.cluster["edits"] == [f"{nodes.address(1)}: {{ etcd_seq: 2, etcd_rejoin: 1 }}"]
    apply_edits(stack, report)
    repaired = stack.up()
    assert "its data was moved to /data/etcd/member.before-rejoin-" in repaired.text
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert read_status(stack).exit == 0

    repaired_member = process(nodes, FIRST + 1)
    lose_disk(nodes, stack, connect)
    report = read_status(stack)
    assert {finding for finding in report.findings if finding[0] == "etcd-3"} == {
        ("etcd-3", "no-answer"),
        ("etcd-3", "wiped"),
    }
    assert report.cluster["edits"] == [f"{nodes.address(2)}: {{ etcd_seq: 3, etcd_rejoin: 1 }}"]
    apply_edits(stack, report)
    assert "does not answer" not in stack.up().text
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id
    assert read_status(stack).exit == 0
    assert stack.up().changed == {}
    assert processes(nodes, 2) == [before[0], repaired_member]
    assert connect(stack)("get", "key 19", "--print-value-only") == "x" * 3000


def lose_disk(nodes: Lab, stack: Stack, connect: Connect) -> None:
    """Without etcd_rejoin the third member is only reported; nothing changes."""
    nodes.kill(FIRST + 2)
    nodes.wipe(FIRST + 2)
    nodes.start(FIRST + 2)
    warning = f"etcd-3 does not answer at {nodes.address(2)}:2379 (connection refused)"
    previewed = stack.preview().text
    # The drift has the cause, unless a busy node has answered too late.
    assert "  etcd-3: " in previewed or warning in previewed
    unchanged = stack.up()
    assert warning in unchanged.text
    assert unchanged.changed == {}
    assert sorted(connect(stack).members()) == names(1, 2, 3)


def test_destroy_reports_what_it_left_on_unreachable_nodes(nodes: Lab, project: Project) -> None:
    stack = project.running(inventory(nodes, 3))
    nodes.kill(FIRST + 2)
    shell(nodes, FIRST + 1, SILENT_SSH_PORT)

    outcome = destroy_as_make_does(stack)

    shell(nodes, FIRST + 1, "systemctl stop silent; systemctl start ssh")
    assert outcome.status == 0, outcome.text
    assert re.search(f"etcd-2 on {nodes.address(1)}: .*timed out", outcome.text)
    assert f"etcd-3 on {nodes.address(2)}, data in /data/etcd" in outcome.text
    assert re.search("etcd-node uninstall .*--name etcd-3 .*--yes", outcome.text)
    assert not [trace for trace in traces(nodes, FIRST) if trace != "/opt/etcd"]
    assert "etcd-2" in shell(nodes, FIRST + 1, "cat /etc/etcd/etcd/etcd.yaml")
    exported = stack.pulumi("stack", "export", keep=False)
    assert "command:remote:Command" not in exported.text


def test_destroy_succeeds_on_a_wiped_node(nodes: Lab, project: Project) -> None:
    stack = project.running(inventory(nodes, 3))
    shell(nodes, FIRST + 2, WIPE)

    assert stack.destroy().status == 0

    assert not [trace for trace in traces(nodes, FIRST) if trace != "/opt/etcd"]
    assert traces(nodes, FIRST + 2) == []
