"""Members whose client port is closed to this machine. A local shell stands for `ssh`."""

import socket
from types import SimpleNamespace

import pytest

from etcd_component.etcd_api import connection
from etcd_component.etcd_api.errors import Unreachable
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.status import survey
from etcd_component.status.collect import members, relay
from tests.unit.helpers.nodes.local_shell import NODE, with_start_file


def test_bytes_pass_unchanged_after_the_output_of_start_files(monkeypatch):
    started, content = with_start_file(monkeypatch, "echo one; printf two"), bytes(range(256))
    with socket.create_server(("127.0.0.1", 0)) as server:
        near = relay.dial(NODE, *server.getsockname(), 60)
        with server.accept()[0] as far:
            for sender, receiver in (near, far), (far, near):
                sender.sendall(content)
                assert receiver.recv(1000) == content
            near.close()
            assert started[0].wait() == 0


@pytest.mark.parametrize(("text", "reason"), [("", "refused"), ("exit 255", "node|reset|pipe")])
def test_a_failure_is_no_connection(monkeypatch, text, reason):
    with_start_file(monkeypatch, text)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises((Unreachable, OSError), match=reason):
            relay.dial(NODE, *closed.getsockname(), 60)


def test_a_member_without_a_login_is_asked_through_another_node(monkeypatch):
    def query(url, _tls, dial=connection.dial, seconds=0):
        is_up = dial == "node a" and url != "c"
        return ObservedMember(reached=is_up, has_leader=is_up)

    asked = []
    monkeypatch.setattr(members, "query_member", query)
    monkeypatch.setattr(
        members, "query_cluster", lambda ways, *_: asked.extend(ways) or members.ClusterStatus()
    )
    declared = [SimpleNamespace(client_url=url, former_url="") for url in "abc"]
    cluster = SimpleNamespace(members=declared, root_passwords=())
    seen, _ = survey.query_members(cluster, None, {url: f"node {url}" for url in "abc"})
    assert [each.via_node for each in seen.values()] == [True, True, False]
    assert asked == [("a", "node a"), ("b", "node a")]
