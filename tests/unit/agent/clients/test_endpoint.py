"""A node tells by its own clock for how long clients could have learnt of its member."""

import json

import pytest

from etcd_component.agent.clients.endpoint import age
from etcd_component.agent.decide.node_state import JOINED, NodeState
from etcd_component.agent.install import configure


@pytest.mark.parametrize(
    ("fields", "seconds"),
    [
        ({}, 900),
        ({"membership": ""}, 0),
        ({"joined_at": 0}, 0),
        ({"joined_at": 2000}, 0),
        ({"endpoint_changed_at": 50}, 900),
        ({"endpoint_changed_at": 700}, 300),
        ({"endpoint_changed_at": 700, "is_changing_endpoint": True}, 200),
        ({"endpoint_changed_at": 900, "is_changing_endpoint": True}, 0),
    ],
)
def test_the_age_begins_with_the_join_or_the_start_at_a_new_url(fields, seconds):
    usual = {"membership": JOINED, "joined_at": 100, "started_at": 800}
    assert age(NodeState(**usual | fields), 1000) == seconds


def test_it_reports_who_serves_a_full_database_and_a_new_url(etcd, capsys):
    def answer():
        etcd.run("endpoint")
        return json.loads(capsys.readouterr().out.splitlines()[0])

    configure._note_new_endpoint(etcd.paths, etcd.paths.settings.read_text())
    seen = answer()
    assert (len(seen["serving"]), seen["is_full"], seen["has_changed"]) == (3, False, False)

    etcd.answer("/health", {"health": "false"}, at=2)
    etcd.alarms = [(1, "NOSPACE")]
    configure._note_new_endpoint(etcd.paths, "advertise-client-urls: https://10.0.0.1:2389\n")
    expected = {"age": 0, "serving": ["etcd-1", "etcd-3"], "is_full": True, "has_changed": True}
    assert answer() == expected
