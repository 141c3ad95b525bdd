"""A node tells by its own clock for how long clients could have learnt of its member."""

import pytest

from etcd_component.agent.clients.endpoint import age
from etcd_component.agent.decide.node_state import JOINED, NodeState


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
