"""The review hands the steps of an update what they need to wait for Patroni."""

from types import SimpleNamespace

import pytest

from etcd_component.observe.clients import scopes
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.shared.protocol.endpoint import Endpoint
from tests.unit.helpers.clients.simulated_servers import PRIMARY
from tests.unit.plan.delivery.firewalled import observe, world
from tests.unit.resources.delivery.logins import RESTART, edit

__all__ = ["world"]


@pytest.mark.parametrize(("closed", "seconds"), [({1}, 300), (set(), None)])
def test_a_restart_waits_for_a_primary_behind_a_firewall(world, monkeypatch, closed, seconds):
    world.closed[PRIMARY] = closed
    world.endpoints["etcd-1"] = Endpoint(3600, serving=("etcd-1", "etcd-2", "etcd-3"))
    world.endpoints["etcd-3"] = Endpoint(30, has_changed=True, serving=("etcd-2", "etcd-3"))
    monkeypatch.setattr(scopes, "read_before_update", lambda *_: world.read())
    stack = observe(edit(**RESTART), is_preview=False, is_update=True)
    reviewed = SimpleNamespace(_plan=stack, _may_connect=True)
    patroni = UpdateReview._start_reading_patroni(reviewed, *stack.clusters)
    departures = [each for each in patroni.departures if "etcd-2" in each.going]
    wait = patroni.required_wait(departures)
    assert (wait and wait.seconds) == seconds
