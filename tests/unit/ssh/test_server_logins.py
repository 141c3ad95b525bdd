"""What an update learns of a server's login, and what the state keeps of it."""

import threading
from dataclasses import replace
from unittest import mock

import pytest

from etcd_component.model import Delivery, Login, Node, resource_types, stored_servers
from etcd_component.ssh.connections import probe, server_logins
from etcd_component.state import editing
from etcd_component.state.values import as_secret, reveal

PINNED = Login("db", 22, "root", private_key="second", host_key="pinned", first_use=True)
NEW = replace(
    PINNED, private_key="first", host_key=None, alternatives=(PINNED,), obstacle=("a", "b")
)


@pytest.fixture
def settled(monkeypatch, tmp_path):
    def run(login, *answers, known=(), may_boot=False):
        monkeypatch.setattr(probe, "attempt", attempt := mock.Mock(side_effect=answers))
        monkeypatch.setattr(server_logins, "PAUSE_AFTER_DENIAL", 0)
        server, stop = Node("db", login), threading.Event()
        found = server_logins.resolve_keys(server, known, tmp_path, stop, may_boot=may_boot)
        assert attempt.call_count == len(answers)
        return found

    return run


def stored(server):
    return stored_servers.encode({"pg": Delivery((server,))})


def test_a_known_login_needs_no_connection_and_only_its_key_is_stored(settled):
    server = settled(NEW, known=[PINNED])
    assert server.login == PINNED
    assert [each.private_key for each in server.login.alternatives] == ["first"]
    assert '"first"' not in stored(server)


def test_a_server_that_is_down_is_neither_trusted_nor_stored_with_a_key(settled):
    server = settled(NEW, probe.Answer(NEW, problem="timed out"), known=[replace(PINNED, host="b")])
    (kept,) = stored_servers.decode(stored(server))["pg"].servers
    assert "timed out" in kept.login.obstacle[0]
    assert kept.login.private_key is None


def test_an_unknown_host_key_is_not_learned_without_permission(settled):
    assert settled(replace(NEW, first_use=False), may_boot=True).login.obstacle == NEW.obstacle


def test_a_new_server_may_boot(settled):
    answers = probe.Answer(NEW, problem="refused"), probe.Answer(PINNED, "cloud-init\n")
    login = replace(NEW, boot_seconds=3600)
    assert settled(login, *answers, probe.Answer(PINNED), may_boot=True).login == PINNED


def test_a_host_key_is_replaced_in_the_record():
    login = replace(PINNED, bastion=replace(PINNED, host="gate"))
    outputs = {"deliveries": as_secret(stored(Node("db", login)))}
    deployment = {"resources": [{"type": resource_types.SERVERS, "urn": "", "outputs": outputs}]}
    assert not editing.replace_host_keys(deployment, {("other", 22): "new"})
    assert editing.replace_host_keys(deployment, {("db", 22): "new"})
    (server,) = stored_servers.decode(reveal(outputs["deliveries"]))["pg"].servers
    assert server.login == replace(login, host_key="new")
