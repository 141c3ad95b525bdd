"""How far a new connection gets, and what the agent's commands make of it."""

import socket
from unittest.mock import Mock

import pytest

from dev.authority import Authority
from etcd_component.agent.etcd import client
from etcd_component.agent.probes import link, network, packets, survey
from etcd_component.agent.system import tcp
from etcd_component.etcd_api.errors import ConnectionRefused
from etcd_component.shared.diagnosis import links
from etcd_component.shared.diagnosis.symptom import SymptomRefusal
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members.peer import Peer
from tests.unit.agent.adopting import HAND_BACK, adopted
from tests.unit.agent.https_server import OK, Server
from tests.unit.helpers.etcd.observed import REJECTED_LINKS

__all__ = ["adopted"]


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setattr(link, "_ANSWER_SECONDS", 30)
    running = Server(tmp_path)
    yield running
    running.stop()


def outcome(url, tls=None):
    return link.probe_peer_port(Peer("etcd-2", url), tls).outcome


def test_each_stage_has_its_outcome(server):
    assert outcome("https://a..b:2380") == links.UNRESOLVED
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert outcome(f"https://127.0.0.1:{closed.getsockname()[1]}") == links.REFUSED
    assert outcome(server.url) == links.OPEN
    assert outcome(server.url, server.client()) == links.FOREIGN
    server.answers.append((OK, b'{"OK":true}'))
    assert outcome(server.url, server.client()) == links.ANSWERED
    server.authority = Authority()
    assert outcome(server.url, server.client()) == links.TLS_FAILED


@pytest.mark.parametrize(
    ("answers", "is_lost"),
    [
        pytest.param("stalled answered stalled answered", True, id="MTU"),
        pytest.param("stalled stalled", False, id="frozen"),
        pytest.param("stalled answered answered", False, id="busy once"),
        pytest.param("stalled answered stalled stalled", False, id="busy twice"),
    ],
)
def test_only_a_repeated_loss_beside_small_packets_counts(server, monkeypatch, answers, is_lost):
    monkeypatch.setattr(link, "_ask", Mock(side_effect=[(each, "") for each in answers.split()]))
    found = link.probe_peer_port(Peer("etcd-2", server.url), server.client())
    assert found.loses_large_packets is is_lost


@pytest.mark.parametrize("full", [1500, 9001])
@pytest.mark.parametrize("limit", [0, 576, 577, 1280, 1400, 1499, 1500, 9001])
def test_search_finds_the_exact_limit(full, limit):
    def send(sizes):
        return max((size for size in sizes if size <= limit), default=0)

    assert packets.search(send, full) == (limit if limit < full else 0)


@pytest.mark.parametrize("losses", [1, 2, 3])
def test_lost_packets_are_no_limit(losses):
    assert packets.search(Mock(side_effect=[*[packets.SMALL] * losses, 1500]), 1500) == 0


@pytest.mark.parametrize(
    ("second", "kind"),
    [
        (links.REFUSED, "not-running"),
        (links.REJECTED, "unreachable"),
        (links.DROPPED, "unreachable"),
    ],
)
def test_rejection_is_not_taken_for_a_stopped_etcd(tmp_path, monkeypatch, no_links, second, kind):
    monkeypatch.setattr(client, "_is_rejected", no_links.is_rejected)
    monkeypatch.setattr(client.EtcdClient, "connection", Mock(side_effect=ConnectionRefused()))
    monkeypatch.setattr(tcp, "handshake", lambda *_: tcp.Handshake(second))
    assert client.EtcdClient(tmp_path).probe("https://127.0.0.1:2380").kind == kind


def test_refused_port_beside_an_open_one_is_tried_again(etcd, monkeypatch, no_links):
    answers = {2380: [links.REFUSED, links.OPEN], 2379: [links.OPEN, links.OPEN]}
    monkeypatch.setattr(tcp, "handshake", lambda _, port: tcp.Handshake(answers[port].pop(0)))
    monkeypatch.setattr(link, "packets", Mock(hidden_mtu=lambda *_: 0, is_forbidden=lambda *_: 0))
    monkeypatch.setattr(network, "_OWN_SECONDS", 30)
    ports = ([Peer("etcd-2", f"http://127.0.0.1:{port}")] for port in answers)
    assert [each.outcome for each in no_links.probe_links(etcd.instance.paths, *ports)] == [
        "open"
    ] * 2


def test_member_that_could_not_connect_again_is_not_restarted(etcd, monkeypatch):
    monkeypatch.setattr(network, "probe_links", lambda *_: REJECTED_LINKS)
    etcd.refuses("rollout", "etcd-1 is not restarted. Fix: open port 2380 on etcd-2")
    assert etcd.is_turn_released


def test_member_that_could_not_connect_again_is_not_handed_back(adopted, monkeypatch):
    monkeypatch.setattr(network, "probe_links", lambda *_: REJECTED_LINKS)
    with pytest.raises(Refusal, match="open port 2380 on etcd-2"):
        adopted.run(HAND_BACK)


def test_one_failed_connection_keeps_no_member_from_its_restart(etcd, monkeypatch):
    probe = Mock(side_effect=[REJECTED_LINKS, ()])
    monkeypatch.setattr(network, "probe_links", probe)
    etcd.run("rollout")
    assert probe.call_count == 2


def test_failed_login_of_a_member_that_is_cut_off_names_the_cut(etcd, monkeypatch):
    dropped = tuple(links.Link(f"etcd-{n}", f"10.0.0.{n}", 2380, links.DROPPED) for n in (2, 3))
    monkeypatch.setattr(network, "probe_links", lambda *_: dropped)
    monkeypatch.setattr(network, "_age", lambda _: 0)
    monkeypatch.setattr(network.host, "own_addresses", lambda: ["10.0.0.1"])
    monkeypatch.setattr(client.EtcdClient, "metrics", lambda *_: "")
    monkeypatch.setattr(survey, "PROBES", {"network": network.observe})
    etcd.fail("auth/authenticate")
    with pytest.raises(SymptomRefusal, match="login as root failed") as raised:
        etcd.run("place-leader")
    message = survey.explain(etcd.instance.paths, "", raised.value.problem)
    assert "etcd-1 is cut off from its peers" in message


@pytest.mark.parametrize("port", [2380, 2390])
def test_own_address_behind_a_nat_is_not_dialled_on_any_port(etcd, monkeypatch, no_links, port):
    etcd.paths.configuration.write_text(
        "initial-advertise-peer-urls: https://10.0.0.1:2390\n"
        "listen-peer-urls: https://0.0.0.0:2390\n"
    )
    monkeypatch.setattr(client.own_address, "_is_here", lambda _: False)
    monkeypatch.setattr(
        link, "probe_peer_port", lambda peer, _: links.Link(peer.name, "", port, "")
    )
    peers = [Peer(f"etcd-{n}", f"https://10.0.0.{n}:{port}") for n in (1, 2)]
    assert [each.name for each in no_links.probe_links(etcd.paths, peers)] == ["etcd-2"]


def test_lossy_link_is_not_tested_for_its_mtu(server, monkeypatch):
    monkeypatch.setattr(tcp, "handshake", lambda *_: tcp.Handshake(links.OPEN, loss=0.4))
    monkeypatch.setattr(packets, "hidden_mtu", lambda *_: 1400)
    found = link.probe_peer_port(Peer("etcd-2", server.url), server.client())
    assert (found.outcome, found.loss, found.loses_large_packets) == (links.OPEN, 0.4, False)
