"""A failed login gets its true cause with both transports, and the advice cures it."""

import contextlib
import os
import re
import shutil
import socket
import socketserver
import subprocess
import tempfile
import threading
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.model.login import Login
from etcd_component.ssh import LoginSettings, client
from etcd_component.ssh.connections import denials, probe, sharing
from etcd_component.ssh.diagnosis import plugin_errors
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.diagnosis.failures import Kind, kind_of
from etcd_component.ssh.errors import InspectionError, NoLoginError
from etcd_component.status.collect import nodes
from tests.integration.ssh.openssh import configure, folder, login, public, server, step
from tests.support.running.waiting import NEVER
from tests.support.servers import sshd
from tests.support.servers.ports import closed_port

__all__ = ["configure", "folder", "login", "server"]

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("patient_logins", "configure")]


@pytest.fixture(params=["builtin", "openssh"])
def either(request, login, server):
    if request.param == "openssh":
        return login
    key = server.private_key
    return Login("127.0.0.1", server.port, "root", private_key=key, host_key=login.host_key)


@pytest.fixture
def other_sshd(request, folder):
    """A function that starts another server with the same keys, and returns its port."""

    def start(host_key=folder / "signed", **settings):
        own = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp")))
        settings["HostKey"] = shutil.copy(host_key, own / "same")
        settings["AuthorizedKeysFile"] = shutil.copy(folder / "user.pub", own / "authorized")
        return cleanup.enter_context(sshd.running(own, request, **settings)).port

    with contextlib.ExitStack() as cleanup:
        yield start


@contextlib.contextmanager
def closing_port(words=b""):
    """Give a port that accepts a connection, sends these words, and closes it."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            self.wfile.write(words)
            self.connection.shutdown(socket.SHUT_WR)
            self.rfile.read()

    with socketserver.TCPServer(("127.0.0.1", 0), Handler) as listener:
        threading.Thread(target=listener.serve_forever, args=[0.01]).start()
        try:
            yield listener.server_address[1]
        finally:
            listener.shutdown()


def reason(login):
    return nodes.login_failure(login, NEVER)


def of_step(login):
    error = f'exit status 255: running "true":\n{step(login, "true").stderr}'
    return plugin_errors.explanation("step", "", 22, error, lambda _: "")


def test_a_dead_machine_behind_a_forwarder_may_be_down(either):
    with closing_port() as port:
        dead = replace(either, port=port)
        failed = reason(dead)
        assert (kind_of(failed), "Connection closed by 127.0.0.1" in failed) == (None, True)
        with pytest.raises(InspectionError, match=r"^Connection closed by"):
            probe.offered_key(dead)
        assert "does not answer" in reason(replace(either, bastion=dead))
        assert kind_of(reason(replace(dead, bastion=either))) in {None, Kind.UNCLEAR}
        if either.uses_openssh:
            assert "start it if it is off" in of_step(dead)


def test_an_sshd_that_greets_and_closes_has_denied_the_login(either):
    with closing_port(b"SSH-2.0-OpenSSH_9.2\r\n") as port:
        for bastion in None, either:
            assert "sshd has denied" in reason(replace(either, port=port, bastion=bastion))


def test_it_is_a_denial_too_if_ssh_writes_before_it_sees_the_close(login):
    log = (
        "debug1: Authenticating to node:22 as 'root'\n"
        "ssh_dispatch_run_fatal: Connection to UNKNOWN port 65535: Broken pipe\n"
        "etcd-ssh: no login as root@node port 22 through a proxy\n"
    )
    assert "sshd has denied" in failure_reason(login, 255, log)


def test_a_penalty_is_no_dead_machine(either, tmp_path):
    with closing_port(b"Not allowed at this time\r\n") as port:
        for bastion in None, either:
            answer = probe.attempt(
                replace(either, port=port, bastion=bastion), "true", "", tmp_path
            )
            assert ("PerSourcePenalties" in answer.problem, answer.is_denied) == (True, True)


def test_one_run_repeats_no_refused_login(either, folder, monkeypatch):
    monkeypatch.setattr(denials, "SECONDS", NEVER)
    authorized = (folder / "user.pub").rename(folder / "away")
    try:
        refused = reason(either)
    finally:
        authorized.rename(folder / "user.pub")
    assert (refused.kind, reason(either)) == (Kind.DENIED, refused)
    if either.uses_openssh:
        with pytest.raises(NoLoginError):
            sharing.log_in(either, NEVER, NEVER)
    with monkeypatch.context() as next_run:
        next_run.setattr(os, "getpid", lambda: 1)
        assert not reason(either)
    monkeypatch.setattr(denials, "SECONDS", 0)
    assert not reason(either)


@pytest.mark.parametrize("setting", [{"AllowTcpForwarding": "no"}, {"PermitOpen": "127.0.0.1:1"}])
def test_a_bastion_that_forbids_forwarding(either, other_sshd, setting):
    failed = reason(replace(either, bastion=replace(either, port=other_sshd(**setting))))
    assert failed.problem.startswith(f"the bastion {either.host} forbids forwarding")
    advised = dict(re.findall(r"set `(\w+) (\w+)`", failed.remedy))
    cured = replace(either, bastion=replace(either, port=other_sshd(**advised)))
    assert (len(advised), reason(cured)) == (1, "")
    assert kind_of(reason(replace(cured, port=closed_port()))) is None


@pytest.mark.parametrize("hop", ["one", "two"])
def test_a_personal_hop_that_forbids_forwarding(configure, login, other_sshd, hop):
    port = other_sshd(AllowTcpForwarding="no")
    configure(f"Host node\nProxyJump root@one,root@two\nHost {hop}\nPort {port}")
    assert f"Fix: on the bastion {hop}, set `AllowTcpForwarding" in of_step(login)


def test_no_common_algorithm(either, configure, login, other_sshd):
    port = other_sshd(Ciphers="aes128-cbc")
    failed = reason(replace(either, port=port))
    assert ("aes128-cbc" in failed.problem, "`Ciphers`" in failed.remedy) == (True, True)
    configure("Ciphers +aes128-cbc")
    assert not reason(replace(login, port=port))


def test_sha1_counts_only_for_the_hop_that_a_person_allows(configure, login, other_sshd, make_key):
    key = make_key(kind="rsa")
    port = other_sshd(key, HostKeyAlgorithms="ssh-rsa")
    old = replace(login, host="old", port=port, host_key=public(key))
    configure("Host node\nHostKeyAlgorithms +ssh-rsa")
    for each in old, replace(login, bastion=old):
        assert "`HostKeyAlgorithms`" in reason(each)
    configure("Host old\nHostKeyAlgorithms +ssh-rsa")
    assert (reason(old), reason(replace(login, bastion=old))) == ("", "")
    assert probe.offered_key(old) == probe.offered_key(old, "ssh-rsa") == old.host_key


def test_a_warning_on_the_key_exchange_is_no_cause(configure, login, other_sshd):
    configure(f"Host node\nProxyJump nobody@one:{other_sshd(KexAlgorithms='curve25519-sha256')}")
    assert "a hop refuses the login (nobody@" in reason(login)


def test_a_banner_is_no_output_of_a_command(either, other_sshd):
    greeting = replace(either, port=other_sshd(Banner="/etc/os-release"))
    assert client.run_once(greeting, "true", b"", NEVER) == (0, "", "")


@pytest.fixture
def own_key(configure, folder):
    """The accepted key as a file of the person's, which is the only one that `ssh` has."""
    file = configure("Host far\nProxyJump root@one")
    key = Path(shutil.copy(folder / "user", file.with_name("key")))
    file.write_text(file.read_text().replace(f"{folder}/user", f'"{key}"'))
    return key


@pytest.mark.parametrize("way", ["direct", "jump", "bastion", "stack's key"])
def test_a_key_with_a_passphrase_and_no_agent(login, own_key, agent, monkeypatch, way):
    subprocess.run(["ssh-keygen", "-qpa1", "-Nsecret", "-f", own_key], check=True)
    if way == "stack's key":
        own_key, login = own_key.rename(Path.home() / "stack"), replace(login, key_file="~/stack")
    login = {"jump": replace(login, host="far"), "bastion": replace(login, bastion=login)}.get(
        way, login
    )
    failed = reason(login)
    assert (failed.kind, f"{own_key} has a passphrase" in failed.problem) == (Kind.DENIED, True)
    assert failed.remedy.startswith("start an agent")
    monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
    monkeypatch.setenv("SSH_ASKPASS_REQUIRE", "never")
    advised = re.match(r"run `(ssh-add .*?)`", reason(login).remedy)[1]
    subprocess.run(["sh", "-c", advised], input=b"secret\n", start_new_session=True, check=True)
    assert not reason(login)
    assert reason(replace(login, user="nobody")).remedy.startswith("add your key")


def test_the_builtin_transport_names_the_key_that_it_cannot_decrypt(own_key, make_key):
    subprocess.run(["ssh-keygen", "-qpa1", "-Nsecret", "-f", own_key], check=True)
    assert "check the key's passphrase" in reason(LoginSettings(passphrase="wrong").login("node"))
    assert not reason(LoginSettings(passphrase="secret").login("node"))
    with own_key.with_name("config").open("a") as file:
        file.write(f"IdentityFile {make_key()}\n")
    assert f"{own_key} has a passphrase" in reason(LoginSettings().login("node"))
    assert "passphrase" not in reason(LoginSettings(private_key_file=make_key("own")).login("node"))


def test_the_stacks_key_is_missing(login, own_key):
    elsewhere, login = own_key.rename(Path.home() / "other"), replace(login, key_file="~/stack")
    assert "~/stack is not on this machine; put it there" in reason(login)
    elsewhere.rename(Path.home() / "stack")
    assert not reason(login)


def test_too_many_keys_before_the_right_one(configure, login, folder, other_sshd, make_key):
    login, wrong = replace(login, port=other_sshd(MaxAuthTries="1")), f"IdentityFile {make_key()}"
    configure(wrong)
    assert reason(login).remedy.startswith("make the right key the first")
    configure(f"IdentityFile {folder}/user\n{wrong}")
    assert not reason(login)


def test_a_second_factor(either, other_sshd):
    port = other_sshd(AuthenticationMethods="publickey,password")
    assert "second factor" in reason(replace(either, port=port))


def test_a_key_that_ssh_ignores(login, own_key):
    own_key.write_text((whole := own_key.read_text())[:100])
    assert reason(login).remedy.startswith("correct that file")
    own_key.write_text(whole)
    own_key.chmod(0o644)
    subprocess.run(["sh", "-c", re.match(r"run `(.*?)`", reason(login).remedy)[1]], check=True)
    assert not reason(login)
