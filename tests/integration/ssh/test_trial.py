"""The choice of a private key, with the real `ssh` and `ssh-agent` and an SSH server."""

import contextlib
import dataclasses
import os
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from etcd_component.ssh import LoginError, LoginSettings
from etcd_component.ssh.credentials import trial
from tests.support.servers.ssh_server import Server

pytestmark = pytest.mark.usefixtures("patient_logins")

MakeKey = Callable[..., Path]


@pytest.fixture
def server(tmp_path: Path, make_key: MakeKey) -> Iterator[Server]:
    running = Server(tmp_path / "authorized", make_key("host"))
    yield running
    running.close()


@pytest.fixture
def access(tmp_path: Path, server: Server) -> LoginSettings:
    """LoginSettings without keys and without host key checking."""
    (tmp_path / ".ssh").mkdir()
    return LoginSettings(home=tmp_path, port=server.port, check_host_keys=False)


@pytest.fixture
def with_agent(
    access: LoginSettings, agent: Path, monkeypatch: pytest.MonkeyPatch
) -> Callable[..., LoginSettings]:
    """The same with an agent that has these keys."""

    def holding(*keys: Path) -> LoginSettings:
        monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
        for key in keys:
            subprocess.run(["ssh-add", "-q", str(key)], check=True, env=os.environ)
        return LoginSettings(
            home=access.home, port=access.port, check_host_keys=False, agent_socket=str(agent)
        )

    return holding


HOST = "127.0.0.1"


def test_a_key_file_is_used_if_the_keys_of_the_agent_are_refused(
    with_agent: Callable[..., LoginSettings], server: Server, make_key: MakeKey
) -> None:
    file = make_key(".ssh/id_rsa")
    server.accept(file)
    login = with_agent(make_key("other")).login(HOST)
    assert (login.agent, login.private_key) == (False, file.read_text())
    assert server.connections == 1  # sshd counts failed logins


def test_an_accepted_key_of_the_agent_is_preferred_to_a_default_file(
    with_agent: Callable[..., LoginSettings], server: Server, make_key: MakeKey
) -> None:
    make_key(".ssh/id_ed25519")
    agent_key = make_key("agent-key")
    server.accept(agent_key)
    assert with_agent(agent_key).login(HOST).agent


def test_a_configured_key_file_is_preferred_to_the_agent(
    with_agent: Callable[..., LoginSettings],
    access: LoginSettings,
    server: Server,
    make_key: MakeKey,
) -> None:
    file_key, agent_key = make_key("file-key"), make_key("agent-key")
    (access.home / ".ssh" / "config").write_text(f"IdentityFile {file_key}\n")
    settings = with_agent(agent_key)
    server.accept(file_key)
    assert settings.login(HOST).private_key == file_key.read_text()
    server.accept(agent_key)
    assert settings.login(HOST).agent
    (access.home / ".ssh" / "config").write_text(f"IdentityFile {file_key}\nIdentitiesOnly yes\n")
    assert dataclasses.replace(settings).login(HOST).private_key == file_key.read_text()


def test_the_key_file_that_the_server_accepts_is_used(
    access: LoginSettings, server: Server, make_key: MakeKey
) -> None:
    make_key(".ssh/id_ed25519")
    second = make_key(".ssh/id_ecdsa", "ecdsa")
    server.accept(second)
    assert access.login(HOST).private_key == second.read_text()


def test_the_key_of_a_bastion_is_tried_once_for_all_machines(
    access: LoginSettings, server: Server, make_key: MakeKey
) -> None:
    make_key(".ssh/id_ed25519")
    second = make_key(".ssh/id_ecdsa", "ecdsa")
    server.accept(second)
    (access.home / ".ssh" / "config").write_text(
        f"Host gate\n  HostName {HOST}\n  Port {server.port}\n"
        f"Host {HOST} localhost\n  ProxyJump gate\n"
    )
    for host in (HOST, "localhost"):
        login = access.login(host)
        assert login.bastion is not None
        assert (login.private_key, login.bastion.private_key) == (second.read_text(),) * 2
    assert server.connections == 1 + 2 * 2


def test_refused_keys_are_reported(
    access: LoginSettings, server: Server, make_key: MakeKey
) -> None:
    first, second = make_key(".ssh/id_ed25519"), make_key(".ssh/id_ecdsa", "ecdsa")
    server.accept(make_key("another"))
    with pytest.raises(LoginError) as refusal:
        access.login(HOST)
    ((problem, fix),) = refusal.value.findings
    port = server.port
    assert problem == f"root@{HOST} port {port} refuses every key: {first}, {second}"
    assert "ssh-copy-id" in fix


@pytest.mark.parametrize("is_at_bastion", [False, True])
@pytest.mark.parametrize("reason", ["", "Too many authentication failures"])
def test_only_the_refusal_of_the_machine_counts_and_not_that_of_its_bastion(
    access, server, make_key, tmp_path, is_at_bastion, reason
):
    first, _ = make_key(".ssh/id_ed25519"), make_key(".ssh/id_ecdsa", "ecdsa")
    gate_key = make_key("gate-key")
    with contextlib.closing(Server(tmp_path / "gate", make_key("gate-host"))) as gate:
        gate.accept(make_key("another") if is_at_bastion else gate_key)
        server.accept(gate_key)
        (access.home / ".ssh" / "config").write_text(
            f"Host gate\n  HostName {HOST}\n  Port {gate.port}\n  IdentityFile {gate_key}\n"
            f"Host {HOST}\n  ProxyJump gate\n"
        )
        (gate if is_at_bastion else server).disconnects_with = reason
        if is_at_bastion:
            assert access.login(HOST).private_key == first.read_text()
        else:
            with pytest.raises(LoginError, match="refuses every key"):
                access.login(HOST)


def test_a_line_before_the_servers_version_hides_no_refusal():
    log = (
        "debug1: kex_exchange_identification: banner line 0: Welcome\r\n"
        "root@db-1: Permission denied (publickey).\r\n"
    )
    assert trial._is_refusal(log)


def test_the_first_key_is_used_for_an_unreachable_machine(
    access: LoginSettings, make_key: MakeKey
) -> None:
    first = make_key(".ssh/id_ed25519")
    make_key(".ssh/id_ecdsa", "ecdsa")
    assert access.login(HOST, port=1).private_key == first.read_text()


def test_a_single_key_is_not_tried(
    with_agent: Callable[..., LoginSettings], server: Server, make_key: MakeKey
) -> None:
    key = make_key(".ssh/id_ed25519")
    access = with_agent(key)
    assert access.login(HOST).agent
    assert access.login(HOST, private_key_file=key).private_key == key.read_text()
    assert server.connections == 0


def test_a_certificate_needs_openssh_or_an_agent(
    with_agent: Callable[..., LoginSettings],
    access: LoginSettings,
    server: Server,
    make_key: MakeKey,
) -> None:
    authority, key = make_key("authority"), make_key(".ssh/id_ed25519")
    sign = ["ssh-keygen", "-q", "-s", str(authority), "-I", "me", "-n", "root", f"{key}.pub"]
    subprocess.run(sign, check=True)
    server.accept(authority, "cert-authority")
    with pytest.raises(LoginError) as refusal:
        access.login(HOST)
    assert "offers no certificate from a file" in refusal.value.cured_by_openssh
    assert with_agent(key).login(HOST).agent
    # If the key itself is accepted, no certificate is needed.
    server.accept(key)
    assert access.login(HOST).private_key == key.read_text()
