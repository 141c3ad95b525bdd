"""Which updates leave out a machine that is down or lacks its disk."""

from types import SimpleNamespace

import pytest

from etcd_component.observe.nodes import unreachable
from etcd_component.shared.machine.missing_disk import Missing
from etcd_component.state.last_update import parse
from tests.unit.helpers.pki.client_certificates import declared, up
from tests.unit.helpers.plan.full_cluster import LOW, RAISED, marked, members
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster


@pytest.mark.parametrize(
    ("edited", "down", "left_out"),
    [
        (cluster(3), "etcd-3", ["etcd-3"]),
        (cluster(3), "etcd-1", []),
        (cluster(3, log_level="warn"), "etcd-3", []),
        (cluster(3, ca_trusted=(1, 2)), "etcd-3", []),
        (declared(3), "etcd-3", []),
        (declared(3, login="password"), "etcd-3", []),
    ],
)
def test_only_the_removal_of_a_client_goes_on_without_it(monkeypatch, edited, down, left_out):
    previous = parse(up(declared(3)))
    monkeypatch.setattr(unreachable, "_is_up", lambda instance: instance.name != down)
    assert marked(unreachable.mark_absent(plan_of(previous, edited))[0]) == left_out


@pytest.mark.parametrize(("stopped", "left_out"), [((2,), ["etcd-2"]), ((2, 3), [])])
def test_a_higher_quota_does_not_wait_for_a_disk(monkeypatch, stopped, left_out):
    def inspect(_cluster, _data, login):
        lacks_it = login == RAISED.instances[1].node.login
        return SimpleNamespace(missing_disk=Missing("/data") if lacks_it else None)

    previous = parse(up(cluster(5, quota_bytes=LOW)))
    monkeypatch.setattr(unreachable, "_is_up", lambda _: True)
    monkeypatch.setattr(unreachable, "_query_members", lambda *_: members(*stopped))
    monkeypatch.setattr(unreachable.nodes, "inspect", inspect)
    assert marked(unreachable.mark_absent(plan_of(previous, RAISED))[0]) == left_out
