"""The advice for a key with a passphrase works, however the key is named."""

import re
import subprocess

import pytest

from etcd_component.cli.stack import Stack
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import Transport
from etcd_component.ssh import Bastion, Login, LoginError, LoginSettings, client
from tests.support.servers.ssh_server import Server

pytestmark = pytest.mark.usefixtures("patient_logins")

HOST, PHRASE = "127.0.0.1", "open sesame"


@pytest.fixture
def server(tmp_path, make_key, agent, monkeypatch):
    askpass = tmp_path / "askpass"
    askpass.write_text(f"#!/bin/sh\necho {PHRASE}\n")
    askpass.chmod(0o700)
    monkeypatch.setenv("SSH_ASKPASS", str(askpass))
    monkeypatch.setenv("SSH_ASKPASS_REQUIRE", "force")
    monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
    running = Server(tmp_path / "authorized", make_key("host"))
    yield running
    running.close()


@pytest.fixture
def settings(tmp_path, server, agent):
    return lambda **more: LoginSettings(
        home=tmp_path, port=server.port, check_host_keys=False, agent_socket=str(agent), **more
    )


@pytest.fixture(params=["RFC4716", "PEM"])
def key(request, server, make_key):
    """An encrypted key that the server accepts, without a file of its public key."""
    file = make_key("my key", "ecdsa")
    run("ssh-keygen", "-p", "-a", "1", "-m", request.param, "-N", PHRASE, "-f", file)
    server.accept(file)
    file.with_suffix(".pub").unlink()
    return file


def run(*command):
    subprocess.run(command, check=True, capture_output=True, stdin=subprocess.DEVNULL)


def cured(log_in, key):
    """The login after the commands that its refusal advises."""
    with pytest.raises((LoginError, ReportedError)) as refusal:
        log_in()
    error = refusal.value
    fix = error.findings[0][1] if isinstance(error, LoginError) else str(error)
    for command in re.findall("`(ssh-add .*?)`", fix):
        run("sh", "-c", command.replace("KEY_FILE", f"'{key}'"))
    login = log_in()
    for hop in filter(None, (login, login.bastion)):
        # The command provider would fail on the encrypted key before it asks the agent.
        assert (hop.agent, hop.private_key, hop.private_key_passphrase) == (True, None, None)
    return login


def works(login):
    return client.run_once(login, "true", b"", 60)[0] == 0


@pytest.mark.parametrize("way", ["stack", "host", "text", "bastion", "ssh_config"])
def test_ssh_add_cures_it(settings, server, key, make_key, tmp_path, way):
    run("ssh-add", make_key("unrelated"))
    if way == "ssh_config":
        (tmp_path / ".ssh").mkdir()
        (tmp_path / ".ssh/config").write_text(f'IdentityFile "{key}"\nIdentitiesOnly yes\n')
    given = {
        "stack": {"private_key_file": key},
        "text": {"private_key": key.read_text()},
        "bastion": {"bastion": Bastion("root", HOST, server.port, key)},
    }.get(way, {})
    own = key if way == "host" else None
    assert works(cured(lambda: settings(**given).login(HOST, private_key_file=own), key))


def test_ssh_add_cures_the_key_of_a_flag(server, key, monkeypatch):
    monkeypatch.setattr(Stack, "_get", lambda *_: None)
    recorded = Login(HOST, server.port, "root", private_key="revoked")
    assert works(cured(lambda: Stack("prod", ssh_key=str(key)).login(recorded), key))


@pytest.mark.parametrize("passphrase", [PHRASE, "of another key"])
def test_only_its_own_passphrase_is_preferred_to_the_agent(settings, key, passphrase):
    run("ssh-add", key)
    login = settings(private_key_file=key, passphrase=passphrase).login(HOST)
    assert login.agent is (passphrase != PHRASE)
    assert works(login)


def test_openssh_or_an_agent_offers_the_certificate_of_a_named_key(settings, server, make_key):
    authority, key = make_key("authority"), make_key("certified")
    run("ssh-keygen", "-s", authority, "-I", "me", "-n", "root", f"{key}.pub")
    server.accept(authority, "cert-authority")
    with pytest.raises(LoginError) as refusal:
        settings(private_key_file=key).login(HOST)
    assert refusal.value.cured_by_openssh
    assert works(settings(private_key_file=key, transport=Transport.OPENSSH).login(HOST))
    run("ssh-add", key)
    login = settings(private_key_file=key).login(HOST)
    assert (login.agent, login.private_key) == (True, None)
    assert works(login)
