"""A first preview logs in only where an etcd may run, and says so if one is in the way."""

import io
import socket

import pytest

from etcd_component.observe.existing_etcd import running_etcd
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.resources.review import observation
from etcd_component.state import last_update
from etcd_component.status.discovery.inspection import Inspection
from tests.unit.helpers.etcd.running import declared, found
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of

FIRST = last_update.parse({"version": 3, "deployment": {}})
NEW = {"etcd_adopt": None, "etcd_version": None, "etcd_ca_cert": None}
ELSEWHERE = {"etcd_port": 2479, "etcd_peer_port": 2480, "etcd_data": "/srv/etcd"}


@pytest.mark.parametrize(
    ("variables", "errors", "logins", "warns"),
    [
        (NEW, {}, 3, True),
        (NEW, {2379: ConnectionRefusedError}, 0, False),
        (NEW, {2379: TimeoutError}, 3, True),
        (NEW, {2379: TimeoutError, 22: TimeoutError}, 0, False),
        (NEW | ELSEWHERE, {2479: TimeoutError}, 3, False),
        ({}, {}, 0, False),
    ],
    ids=["open", "new machine", "firewall", "off", "beside it", "etcd_adopt"],
)
def test_a_first_preview(monkeypatch, variables, errors, logins, warns):
    asked = []

    def connect(address, _seconds):
        if error := errors.get(address[1]):
            raise error
        return io.BytesIO()

    def inspect(nodes, _request, _seconds):
        asked.extend(nodes)
        return [Inspection(node, (found(),)) for node in nodes]

    monkeypatch.setattr(socket, "create_connection", connect)
    monkeypatch.setattr(running_etcd, "inspect", inspect)
    plan = observation.find_other_etcd(
        in_run(stack_plan_of(FIRST, declared(**variables)), is_preview=True)
    )
    warning = "".join(map(str, run_stages(plan, CheckStage.OBSERVED).warnings))
    assert (len(asked), bool(warning)) == (logins, warns)
    assert ("`etcd-cluster inspect 10.0.0.1 10.0.0.2 10.0.0.3`" in warning) == warns
