"""The exporter of node metrics follows the inventory."""

from __future__ import annotations

import urllib.request

import pytest

from dev.driver.stack import Project
from dev.lab import Lab
from dev.nodes.inspection import FIRST, process, shell, traces
from tests.live.conftest import inventory

pytestmark = pytest.mark.slow

UNITS = "/etc/systemd/system/etcd_exporter"


def test_exporter_port_can_be_set_moved_and_removed_without_restart(
    nodes: Lab, project: Project
) -> None:
    def scrape(port: int) -> str:
        address = f"http://{nodes.address(0)}:{port}/metrics"
        with urllib.request.urlopen(address, timeout=10) as response:
            return str(response.read().decode())

    stack = project.running(inventory(nodes, 1))
    before = process(nodes, FIRST)
    stack.edit(etcd_exporter_port=2381)
    assert stack.up().changed == {"created": 1}
    labels = f'cls="etcd",ins="etcd-1",ip="{nodes.address(0)}"'
    assert f'etcd_node_membership{{{labels},state="joined"}} 1\n' in scrape(2381)
    assert stack.output("monitoring")["members"][0]["exporter"] == f"{nodes.address(0)}:2381"
    assert stack.up().changed == {}

    stack.edit(etcd_exporter_port=2382)
    assert f"+ ListenStream={nodes.address(0)}:2382" in stack.preview().text
    assert stack.up().changed == {"updated": 1}
    scrape(2382)

    # `status` reports an exporter that was removed by hand, and etcd_repair restores it.
    shell(nodes, FIRST, f"systemctl disable -q --now etcd_exporter.socket && rm {UNITS}.socket")
    assert "the node metrics exporter (etcd_exporter_port, etcd_textfile_dir) is" in (
        stack.status().text
    )
    stack.edit(etcd_repair=1)
    stack.up()
    scrape(2382)
    assert "No drift." in stack.status().text

    stack.edit(etcd_exporter_port=0)
    assert stack.up().changed == {"deleted": 1}
    assert shell(nodes, FIRST, f"ls -d {UNITS}* /run/etcd-node/*.prom 2>/dev/null || :") == ""
    assert process(nodes, FIRST) == before

    stack.edit(etcd_exporter_port=2381)
    stack.up()
    stack.destroy()
    assert [trace for trace in traces(nodes, FIRST) if trace != "/opt/etcd"] == []
