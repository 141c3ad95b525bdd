"""Waiting for a machine and trusting it on first use, with the real `ssh`."""

import socket
import subprocess
import threading
from dataclasses import replace

import pytest

from etcd_component.model import Node
from etcd_component.observe.nodes import machines
from etcd_component.plan.observations import HostingMachine
from etcd_component.ssh import Bastion, LoginError, LoginSettings, client
from etcd_component.ssh.connections import probe
from etcd_component.ssh.settings.login_settings import History
from tests.support.running.waiting import NEVER
from tests.support.servers.ports import closed_port
from tests.support.servers.ssh_server import Server

HOST = "127.0.0.1"
NEW = History(is_complete=True, is_new=True)


def public(key):
    return " ".join(key.with_suffix(".pub").read_text().split()[:2])


@pytest.fixture
def servers(tmp_path, make_key):
    running = [Server(tmp_path / f"{name}-keys", make_key(name)) for name in ("node", "gate")]
    yield running
    for server in running:
        server.close()


@pytest.fixture
def settings(tmp_path, servers, make_key):
    (tmp_path / ".ssh").mkdir()
    make_key(".ssh/id_ed25519")
    bastion = Bastion(None, HOST, servers[1].port, None)
    return LoginSettings(
        home=tmp_path,
        port=servers[0].port,
        bastion=bastion,
        trust_on_first_use=True,
        boot_seconds=NEVER,
    )


@pytest.fixture
def wait(tmp_path, monkeypatch, patient_logins):
    """Does one of `events` after each progress line, then gives up; the answer and the lines."""
    monkeypatch.setattr(machines, "_PAUSE_SECONDS", 0)
    monkeypatch.setattr(machines, "PAUSE_AFTER_DENIAL", 0)
    # A login that timed out would add a line.
    monkeypatch.setattr(probe, "_SECONDS", NEVER)

    def ask(login, *events, is_new=True):
        machine = HostingMachine("etcd-1", Node(HOST, login), None, is_new)
        lines, stop, coming = [], threading.Event(), iter(events)

        def say(line):
            lines.append(line)
            next(coming, stop.set)()

        return machines.ask([machine], tmp_path, say, stop)[machine], lines

    return ask


def test_keys_are_settled_once_bastion_and_machine_accept_a_login(
    settings, servers, wait, make_key, tmp_path
):
    node, gate = servers
    for server in servers:
        server.accept(tmp_path / "node")
    key = make_key(".ssh/id_ecdsa")
    login = settings.login(HOST, history=NEW)
    assert login.lacks_host_key
    assert gate.connections == 0

    answer, lines = wait(login, lambda: gate.accept(key), lambda: node.accept(key))

    assert ["Permission denied" in line for line in lines] == [True, True]
    assert answer.login.host_key == public(tmp_path / "node")
    assert answer.login.bastion.host_key == public(tmp_path / "gate")
    assert answer.login.private_key == answer.login.bastion.private_key == key.read_text()


def test_a_failed_login_teaches_no_host_key(settings, wait):
    answer, _ = wait(replace(settings, bastion=None).login(HOST, history=NEW))
    assert answer.login.host_key is None


@pytest.mark.parametrize("is_new", [True, False])
def test_only_a_new_machine_is_waited_for(settings, servers, wait, tmp_path, is_new):
    servers[1].accept(tmp_path / ".ssh/id_ed25519")
    answer, lines = wait(settings.login(HOST, port=closed_port(), history=NEW), is_new=is_new)
    assert "failed" in answer.problem
    assert len(lines) == is_new


def test_the_wait_for_a_banner_ends_at_the_limit(settings, wait, monkeypatch):
    monkeypatch.setitem(client.prepare.__kwdefaults__, "dial_seconds", 1)
    direct = replace(settings, bastion=None, boot_seconds=1)
    with socket.create_server((HOST, 0)) as silent:
        answer, lines = wait(direct.login(HOST, port=silent.getsockname()[1], history=NEW))
    assert "timed out" in answer.problem
    assert not lines


@pytest.mark.parametrize("changed", ["node", "gate"])
def test_a_changed_key_is_named(settings, servers, wait, tmp_path, changed):
    other = tmp_path / ".ssh/id_ed25519"
    servers[1].accept(other)
    keys = {
        name: public(other if name == changed else tmp_path / name) for name in ("node", "gate")
    }
    bastion = replace(settings.login(HOST, history=NEW).bastion, host_key=keys["gate"])
    login = settings.login(HOST, history=replace(NEW, host_key=keys["node"], bastions=(bastion,)))

    answer, lines = wait(login)

    listed = subprocess.check_output(["ssh-keygen", "-lf", tmp_path / changed], text=True)
    assert f"has changed to {listed.split()[1]}" in lines[0]
    assert answer.mismatch is (login if changed == "node" else login.bastion)


def test_no_use_is_the_first_if_a_key_is_revoked_or_pins_cannot_be_read(settings, tmp_path):
    with pytest.raises(LoginError, match="is not in"):
        settings.login(HOST, history=History(is_complete=False))
    line = f"@revoked [{HOST}]:{settings.port} {public(tmp_path / 'node')}\n"
    (tmp_path / ".ssh/known_hosts").write_text(line)
    with pytest.raises(LoginError, match="revoked"):
        settings.login(HOST, history=NEW)


def test_a_key_that_is_replaced_during_the_first_login_is_not_pinned(
    settings, servers, wait, tmp_path, monkeypatch
):
    servers[0].accept(tmp_path / ".ssh/id_ed25519")
    run_command, image = client.run_command, [public(tmp_path / "gate")]

    def first_with_the_key_of_the_image(ssh_client, *arguments):
        outcome = run_command(ssh_client, *arguments)
        if image:
            (ssh_client.directory / "node.known").write_text(f"node {image.pop()}\n")
        return outcome

    monkeypatch.setattr(client, "run_command", first_with_the_key_of_the_image)
    answer, lines = wait(replace(settings, bastion=None).login(HOST, history=NEW), lambda: None)

    assert answer.login.host_key == public(tmp_path / "node")
    assert ["has changed" in line for line in lines] == [True]
