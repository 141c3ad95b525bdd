"""In a destroy the leader stops after its followers, but does not depend on them."""

from unittest.mock import Mock

import pytest

from etcd_component.agent.etcd.leadership import let_followers_stop
from tests.waiting import NEVER


def metrics(leads, *peers):
    lines = (f'etcd_network_active_peers{{Remote="{n}"}} {up}\n' for n, up in enumerate(peers))
    return f"etcd_server_is_leader {leads}\n{''.join(lines)}"


@pytest.mark.parametrize(
    ("answers", "seconds"),
    [
        pytest.param([metrics(1, 1, 1), metrics(1, 0, 1), metrics(1, 0, 0)], NEVER, id="they stop"),
        pytest.param([metrics(1, 1, 0), metrics(0, 1, 0)], NEVER, id="it steps down"),
        pytest.param([metrics(0, 1, 1)], NEVER, id="a follower"),
        pytest.param([metrics(1)], NEVER, id="the only member"),
        pytest.param([""], NEVER, id="no answer"),
        pytest.param([metrics(1, 1, 1)], 0, id="they stay"),
    ],
)
def test_the_wait_ends_with_the_last_answer(answers, seconds):
    client = Mock(metrics=Mock(side_effect=answers))
    let_followers_stop(client, "https://127.0.0.1:2379", seconds)
    assert client.metrics.call_count == len(answers)
