"""A reloaded firewall, a cut and packet loss, from the status to the update after their cure."""

import contextlib

import pytest

from dev.nodes import network_faults as faults
from dev.nodes.inspection import FIRST, processes, shell
from dev.waiting import eventually
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.live.status import read_status

pytestmark = pytest.mark.slow


def test_status_and_update_name_a_firewall_and_a_cut(nodes, project):
    stack = project.running(inventory(nodes, 3))
    before = processes(nodes, 3)
    zones = {seq: {"etcd_zone": zone} for seq, zone in enumerate("abc", 1)}
    write_hosts(stack, nodes, zones, etcd_leader_zone="c", etcd_log_level="warn")
    with faults.closed_port(nodes, FIRST + 2):
        report = read_status(stack)
        assert report.findings == {("etcd-3", "port-closed")}
        assert report.cluster["fault_tolerance"] == 0
        assert "open port 2380 on etcd-3" in stack.up(check=False).text
    assert processes(nodes, 3) == before
    stack.up()

    nodes.cut(FIRST + 2, peers=True)
    assert "etcd-3 is cut off from its peers" in stack.up().text
    assert read_status(stack).cluster["findings"][0]["key"] == "cut-off"
    nodes.kill(FIRST + 2)
    assert {key for _, key in read_status(stack).findings}.isdisjoint(
        {"cut-off", "port-closed", "peer-unreachable"}
    )


def test_each_status_names_packet_loss_and_no_other_cause(nodes, project):
    stack = project.running(inventory(nodes, 3))
    with contextlib.ExitStack() as lossy:
        for number in range(FIRST, FIRST + 3):
            lossy.enter_context(faults.packet_loss(nodes, number))
        reports = [read_status(stack) for _ in range(6)]
        print(stack.status().text)
    for report in reports:
        print(round(report.seconds, 1), sorted(report.findings), report.cluster["fix"])
    for report in reports:
        keys = [each["key"] for each in report.cluster["findings"]]
        assert keys[:1] == ["packet-loss"]
        assert {"port-closed", "peer-unreachable", "cut-off", "mtu"}.isdisjoint(keys)
        assert "password" not in str(report.document)
    eventually("the cluster is healthy", lambda: read_status(stack).exit == 0, 120)


def test_status_notes_an_election_but_no_planned_change_of_the_leader(nodes, project):
    stack = project.running(inventory(nodes, 3))

    def signal_leader(command):
        leader = read_status(stack).cluster["leader"]
        number = FIRST + int(leader.rpartition("-")[2]) - 1
        shell(nodes, number, command)
        eventually(
            "another leads", lambda: read_status(stack).cluster["leader"] not in {"", leader}
        )
        return number

    before = read_status(stack).cluster["elections"]
    signal_leader("systemctl restart etcd")
    assert len(read_status(stack.patient).cluster["elections"]) == len(before)
    frozen = signal_leader("systemctl kill -s STOP etcd")
    shell(nodes, frozen, "systemctl kill -s CONT etcd")
    assert len(read_status(stack.patient).cluster["elections"]) > len(before)
    print(text := stack.status().text)
    assert "unplanned election" in text
