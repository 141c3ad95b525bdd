"""A learner keeps reporting a leader that it has lost, so the reports of its node ignore that."""

from types import SimpleNamespace

import pytest

from etcd_component.agent.decide.peer_reports import FORMED, PeerState
from etcd_component.agent.probes import network
from etcd_component.agent.report import status
from etcd_component.etcd_api.members import Member
from etcd_component.shared.diagnosis.links import BLOCKED

VOTER = Member(1, "etcd-1", ("https://10.0.0.1:2380",), ("https://10.0.0.1:2379",))
LEARNER = Member(2, "etcd-2", ("https://10.0.0.2:2380",), ("https://10.0.0.2:2379",), True)
URLS = {"name": LEARNER.name, "peer_url": LEARNER.peer_url, "client_url": LEARNER.client_url}


@pytest.mark.parametrize("has_leader", [False, True])
def test_the_status_on_a_learner_asks_the_voters_for_the_leader(has_leader):
    instance = SimpleNamespace(
        **URLS, peer_urls=LEARNER.peer_urls, find_own_entry=lambda _: LEARNER
    )
    client = SimpleNamespace(
        fault=str,
        members=lambda _: (VOTER, LEARNER),
        probe=lambda _: PeerState(FORMED),
        is_leader=lambda _: False,
        has_leader=lambda url: has_leader or url == LEARNER.client_url,
    )
    lines = []
    assert status._describe_members(lines.append, instance, client) == has_leader
    assert ("no leader" in lines[-1]) != has_leader


@pytest.mark.parametrize(("connections", "is_isolated"), [(0, True), (1, False)])
def test_a_learner_with_blocked_links_is_isolated_without_a_connection(connections, is_isolated):
    link = SimpleNamespace(is_peer_port=True, name=VOTER.name, outcome=min(BLOCKED))
    metrics = (
        "\netcd_server_has_leader 1"
        f'\netcd_network_active_peers{{Local="2",Remote="1"}} {connections}\n'
    )
    client = SimpleNamespace(metrics=lambda *_: metrics, is_forwarded=lambda _: True)
    target = SimpleNamespace(**URLS, is_preflight=False)
    seen = network._with_own_view(network.Network((link,)), target, client, (VOTER, LEARNER))
    assert seen.is_isolated == is_isolated
