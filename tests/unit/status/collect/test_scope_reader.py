"""The scopes are read at whichever voter answers, and a failure never passes for no scopes."""

import json
import socket
from types import SimpleNamespace

import pytest

from etcd_component.etcd_api import hidden_urls
from etcd_component.etcd_api.errors import ConnectTimeout
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.status.collect import members
from etcd_component.status.collect.desired import DesiredCluster, DesiredMember
from etcd_component.status.collect.scopes import ScopeReader, without_kubernetes
from tests.unit.agent.https_server import ERROR, OK, Server


@pytest.fixture
def servers(tmp_path, monkeypatch):
    first = Server(tmp_path)
    second = Server(tmp_path, first.authority)
    monkeypatch.setattr(members, "client_context", lambda *_: first.client())
    yield first, second
    first.stop()
    second.stop()


def reader(servers):
    voters = tuple(DesiredMember(str(each.port), each.url, "", "", False) for each in servers)
    return ScopeReader(DesiredCluster("etcd", voters, "", "", "", ("secret",)), {})


def test_a_voter_that_hangs_is_passed_over_and_one_login_serves_all_readings(servers):
    servers[0].silent, servers[1].answers = True, [(OK, b'{"token":"a"}')]
    with reader(servers) as scopes:
        assert [scopes.read(()).error for _ in range(2)] == ["", ""]
    assert (servers[1].connections, len(servers[1].requests)) == (1, 3)


def test_a_voter_is_read_at_its_former_port_until_it_has_restarted(servers):
    servers[0].missing_bytes, servers[1].answers = 1, [(OK, b'{"token":"a"}')]
    voter = DesiredMember("etcd-1", servers[0].url, "", "", False, former_url=servers[1].url)
    with ScopeReader(DesiredCluster("etcd", (voter,), "", "", "", ("secret",)), {}) as scopes:
        assert not scopes.read(()).error


def test_the_error_has_the_answer_of_etcd_and_the_next_reading_tries_again(servers):
    servers[0].missing_bytes = 1
    servers[1].answers = [(ERROR, b'{"error":"etcdserver: no leader"}'), (OK, b'{"token":"a"}')]
    with reader(servers) as scopes:
        assert "no leader" in scopes.read(()).error
        assert not scopes.read(()).error


def test_only_a_declared_kubernetes_without_patroni_is_skipped_in_silence():
    def skipped(kinds, *scopes):
        cluster = DesiredCluster("etcd", (), "", "", "", (), clients={kind: kind for kind in kinds})
        return without_kubernetes(
            ScopesReading(scopes, skipped=("/a/", "/registry/")), cluster
        ).skipped

    assert skipped(["kubernetes"]) == ("/a/",)
    assert skipped(["kubernetes"], Scope("/pg/main/")) == skipped([]) == ("/a/", "/registry/")


def test_only_the_learners_that_are_not_hidden_are_queried(servers):
    voter, learner = servers
    hidden = hidden_urls.convert(learner.url, hidden_urls.UrlForm.HIDDEN_AS_PATH)
    urls = {"voter": voter.url, "visible": learner.url, "hidden": hidden}
    listed = [
        {
            "ID": 1,
            "name": name,
            "peerURLs": ["p"],
            "clientURLs": [url],
            "isLearner": name != "voter",
        }
        for name, url in urls.items()
    ]
    learner.answers = [(OK, b""), (OK, b'{"etcdserver":"3.6.16"}')]
    voter.answers = [(OK, b'{"token":"a"}'), (OK, json.dumps({"members": listed}).encode())]
    with reader([voter]) as scopes:
        assert scopes.can_log_in()
        (found,) = scopes.query_visible_learners()
    assert (found.name, found.version, found.error) == ("visible", "3.6.16", "")


@pytest.mark.usefixtures("servers")
def test_a_voter_that_waits_for_a_quorum_is_down_and_a_dead_machine_is_unknown(monkeypatch):
    def dial(host, port, seconds):
        if port != waiting.getsockname()[1]:
            raise ConnectTimeout("no connection")
        return socket.create_connection((host, port), seconds)

    monkeypatch.setattr(members, "dial_directly", dial)
    monkeypatch.setattr(members.query_member, "__defaults__", (dial, 0.1))
    # etcd opens its client port at once, but accepts no connection until it has had a quorum.
    with socket.create_server(("127.0.0.1", 0)) as waiting:
        ports = waiting.getsockname()[1], 1
        voters = [SimpleNamespace(port=each, url=f"https://127.0.0.1:{each}") for each in ports]
        found, _ = reader(voters).query_voters()
    assert [(each.was_queried, each.reached) for each in found.values()] == [
        (True, False),
        (False, False),
    ]
