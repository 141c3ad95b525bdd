"""In a destroy the leader stops after its followers, but does not depend on them."""

from unittest.mock import Mock

import pytest

from etcd_component.agent.etcd import leadership
from etcd_component.agent.etcd.leadership import let_followers_stop
from tests.support.running.waiting import NEVER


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


@pytest.mark.parametrize("lacks", ["nothing", "snapshot", "process", "configuration"])
def test_only_a_running_member_that_keeps_a_snapshot_waits(joined, etcd, monkeypatch, lacks):
    monkeypatch.setattr(leadership, "let_followers_stop", wait := Mock())
    if lacks == "process":
        etcd.running.clear()
    if lacks == "configuration":
        joined.paths.configuration.unlink()
    option = "--no-final-snapshot" if lacks == "snapshot" else ""
    joined.run(f"uninstall --owner ours --remove-data {option}")
    assert wait.called is (lacks == "nothing")
    assert not etcd.running
