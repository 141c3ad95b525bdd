"""The monitor in a state, whatever its machine and the clusters are named."""

from dataclasses import replace

import pytest

from etcd_component.model import Monitor, User
from etcd_component.state import clusters
from etcd_component.state.decoding.stack import from_export
from tests.unit.helpers.program.recording import cluster, node
from tests.unit.helpers.state.transports import changed_steps, updated

ALIKE = cluster(1, name="monitor-a", users=(User("node", ()),))


@pytest.mark.parametrize("host", ["10.10.10.50", "watch.example.com", "watch-2"])
def test_the_record_has_the_monitors_machine_and_no_other(host):
    state = updated(ALIKE, monitor=Monitor(node(host)))
    assert [*from_export(state).monitor.machines] == [f"monitor-{host}"]
    assert clusters.monitor(state).login.host == host


def test_a_monitor_that_has_moved_to_a_dns_name_keeps_its_claim():
    first = updated(cluster(1), monitor=Monitor(node("10.10.10.50")))
    named = Monitor(node("watch.example.com"))
    moved = updated(cluster(1), monitor=replace(named, former_address="10.10.10.50"), before=first)
    assert changed_steps(moved, updated(cluster(1), monitor=named, before=moved)) == set()
