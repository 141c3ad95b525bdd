"""Commands through the real `ssh`: locked keys, and machines that run another command."""

import pytest

from etcd_component.advice.text import render_for_arguments
from etcd_component.remote_agent.calls import Agent
from etcd_component.ssh import Login, client
from etcd_component.ssh.connections import probe
from etcd_component.ssh.errors import InspectionError
from etcd_component.status.collect import nodes
from tests.support.servers.ssh_server import Server

pytestmark = pytest.mark.usefixtures("patient_logins")

PHRASE = "open 'sesame' $HOME"
CLOUD_INIT = 'Please login as the user "ubuntu" rather than the user "root".\n\n'


@pytest.fixture
def server(tmp_path, make_key):
    running = Server(tmp_path / "keys", make_key("host"))
    yield running
    running.close()


def login_with(server, key, passphrase=None):
    server.accept(key)
    text = key.read_text()
    return Login(
        "127.0.0.1", server.port, "root", private_key=text, private_key_passphrase=passphrase
    )


@pytest.mark.parametrize(("passphrase", "status"), [(PHRASE, 0), ("wrong", client.UNREACHABLE)])
def test_a_locked_key_needs_no_program_in_the_temporary_directory(
    server, make_key, passphrase, status
):
    login = login_with(server, make_key("locked", passphrase=PHRASE), passphrase)
    with client.open_temporary(login) as prepared:
        files = [*prepared.directory.iterdir()]
        assert {file.stat().st_mode & 0o777 for file in files} == {0o600}
        assert not any(passphrase in file.read_text() for file in files)
        assert client.run_command(prepared, "true", b"", 60)[0] == status


def answer(server, text, status):
    def run(process):
        process.stdout.write(text.encode())
        if status is not None:
            process.exit(status)

    server.run = run


@pytest.mark.parametrize("status", [142, 0, None], ids=["cloud-init", "older", "still asleep"])
def test_a_cloud_image_that_asks_for_another_user_is_quoted(server, make_key, status):
    answer(server, CLOUD_INIT, status)
    with (
        client.open_temporary(login_with(server, make_key("key"))) as prepared,
        pytest.raises(InspectionError) as raised,
    ):
        Agent(prepared).call("facts", seconds=8 if status is None else 60)
    assert CLOUD_INIT.strip(".\n") in str(raised.value)
    assert "set etcd:sshUser to ubuntu" in str(raised.value)
    assert "set `ssh.user` to ubuntu" in render_for_arguments(str(raised.value))


def test_the_wait_for_a_new_machine_names_the_user_too(server, make_key, tmp_path):
    answer(server, CLOUD_INIT, 142)
    found = probe.attempt(login_with(server, make_key("key")), "true", "", tmp_path)
    assert "set etcd:sshUser to ubuntu" in found.problem


def test_any_other_forced_command_is_quoted(server, make_key, monkeypatch):
    monkeypatch.setattr(nodes, "SECONDS", 60)
    answer(server, "This account is currently not available.\n", 1)
    with client.open_temporary(login_with(server, make_key("key"))) as prepared:
        assert nodes.inspect("etcd", "/data", prepared) == (
            "ssh ended with status 1 after the output `This account is currently not available.`"
        )


def test_no_display_reaches_openssh(server, make_key, tmp_path, monkeypatch):
    """Before 8.4, it ignores SSH_ASKPASS_REQUIRE, and an empty DISPLAY makes it run ssh-askpass."""
    login, seen = (
        login_with(server, make_key("locked", passphrase=PHRASE), PHRASE),
        tmp_path / "env",
    )
    (programs := tmp_path / "bin").mkdir()
    for name in ("ssh", "ssh-keygen"):
        (programs / name).write_text(f'#!/bin/sh\necho "{name} ${{DISPLAY-unset}}" >>"{seen}"\n')
        (programs / name).chmod(0o700)
    monkeypatch.setenv("PATH", str(programs))
    monkeypatch.setenv("DISPLAY", ":0")
    client.run_once(login, "true", b"", 60)
    assert seen.read_text() == "ssh-keygen unset\nssh unset\n"
