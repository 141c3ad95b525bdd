"""A machine counts as running only if its etcd is reached, from here or from a peer."""

import pytest

from etcd_component.state.decoding.stack import stack_record
from etcd_component.state.last_update import parse
from etcd_component.status.collect import signs_of_life
from etcd_component.status.collect.signs_of_life import find_for_machine
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import exported


@pytest.mark.parametrize(
    ("reached_from", "sign"),
    [
        ("here", "its etcd accepts connections on port 2379"),
        ("10.10.10.12", "etcd-3 reaches its etcd"),
        ("nowhere", ""),
    ],
)
def test_signs(monkeypatch, reached_from, sign):
    monkeypatch.setattr(signs_of_life, "_accepts_connection", lambda *_: reached_from == "here")
    monkeypatch.setattr(signs_of_life, "_can_reach", lambda login, *_: login.host == reached_from)
    previous = stack_record(parse({"deployment": exported(cluster(3))}))
    assert find_for_machine(previous, "10.10.10.11") == sign
    assert find_for_machine(previous, "10.10.10.99") == ""
