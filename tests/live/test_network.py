"""A reloaded firewall and a cut, from the status to the update after their cure."""

import pytest

from dev.nodes import network_faults as faults
from dev.nodes.inspection import FIRST, processes
from tests.live.conftest import inventory
from tests.live.hosts import write_hosts
from tests.live.status import read_status

pytestmark = [pytest.mark.feature("status"), pytest.mark.slow]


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
