"""Our own commands over OpenSSH's transport: their failures, their sharing, and a forwarding."""

import asyncio
import contextlib
import os
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from etcd_component.cli.commands import dashboards
from etcd_component.etcd_api.errors import Unreachable
from etcd_component.model.errors import ReportedError
from etcd_component.model.login import AUTHORITY
from etcd_component.observe.connections import logins
from etcd_component.remote_agent import journal
from etcd_component.resources.engine.open_connections import OpenConnections
from etcd_component.ssh import client, exchange, launcher
from etcd_component.ssh.connections import forwarding, sharing
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.diagnosis.failures import Kind, kind_of
from etcd_component.ssh.errors import InspectionError, NoLoginError
from etcd_component.ssh.settings import route
from etcd_component.state.clusters import DeployedMonitor
from etcd_component.status.collect import nodes, relay
from tests.integration.ssh.openssh import configure, folder, login, public, server, step
from tests.support.running.waiting import NEVER
from tests.support.servers.ports import closed_port, free_port

__all__ = ["configure", "folder", "login", "server"]

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("patient_logins")]

JUMP = "Host node\nProxyJump root@one\n"


@pytest.mark.parametrize(
    ("configuration", "kind", "words"),
    [
        ("Port {closed}", None, "Connection refused"),
        ("User nobody", Kind.DENIED, "`ssh-copy-id -p {port} nobody@node`"),
        (JUMP + "User nobody", Kind.DENIED, "`ssh-copy-id -p {port} nobody@node`"),
        (JUMP + "Port {closed}", None, "the last hop answers, but cannot connect to node port"),
        (JUMP + "Host one\nPort {closed}", Kind.OTHER, "a hop does not answer (ssh: connect to"),
        ("Host node\nProxyJump nobody@one", Kind.DENIED, "a hop refuses the login (nobody@"),
        (JUMP + "Host one\nUserKnownHostsFile /dev/null", Kind.OTHER, "your known_hosts"),
        (
            "Host node\nProxyJump root@one,root@two\nHost two\nPort {closed}",
            Kind.OTHER,
            "a hop does not answer",
        ),
        ("ProxyCommand no-such-proxy %h", Kind.OTHER, "its program cannot be run"),
        ("ProxyCommand sh -c 'echo expired >&2'", Kind.UNCLEAR, "connection to node (expired)"),
        ("Nonsense yes", Kind.OTHER, "configuration of node is invalid"),
    ],
)
def test_failures_are_told_apart(configure, login, server, configuration, kind, words):
    ports = {"port": server.port, "closed": closed_port()}
    configure(configuration.format(**ports))
    reason = nodes.login_failure(login, NEVER)
    assert words.format(**ports) in reason
    assert kind_of(reason) is kind


def test_a_hop_that_is_shared_cannot_connect(configure, login):
    configure(f"Host node dead\nProxyJump root@one\nHost dead\nPort {closed_port()}")
    assert not nodes.login_failure(login, NEVER)
    assert "the last hop answers" in nodes.login_failure(replace(login, host="dead"), NEVER)


@pytest.mark.parametrize("at_bastion", [False, True])
def test_wrong_pins(configure, login, folder, at_bastion):
    def failure(**pin):
        gate = replace(login, host="gate", **pin if at_bastion else {})
        failed = nodes.login_failure(replace(login, bastion=gate, **{} if at_bastion else pin))
        assert (failed.kind, failed.at_bastion) == (Kind.HOST_KEY, at_bastion)
        assert "port 0" not in failed
        return failed

    other = public(folder / "ca")
    assert "relogin --host-key SHA256:" in failure(host_key=other)
    assert "not a listed principal" in failure(host_key=AUTHORITY + other, principal="another")


def test_a_proxy_that_hangs_ends_at_the_callers_limit(configure, login, monkeypatch):
    configure("ProxyCommand sh -c 'cat >/dev/null; :'")
    monkeypatch.setattr(sharing, "_PROXY_SECONDS", 0)
    monkeypatch.setattr(logins, "SECONDS", 1)
    failed = logins.problem(login)
    assert (failed.kind, "timed out after 1 s" in failed) == (Kind.UNCLEAR, True)


def test_a_relay_without_a_login_is_unreachable(configure, login):
    configure(f"Port {closed_port()}")
    with client.open_temporary(login) as node, pytest.raises(Unreachable, match="through its node"):
        relay.dial(node, "127.0.0.1", 1, 1)


def test_commands_that_have_waited_share_a_failure(configure, login, monkeypatch):
    runs, waiting = [], threading.Barrier(3)
    monkeypatch.setattr(route, "first_proxy", lambda _: waiting.wait(NEVER) * "")
    monkeypatch.setattr(sharing, "_run", lambda *_: runs.append(1) or (255, "", "silent"))

    def attempt(_):
        with pytest.raises(NoLoginError, match="silent"):
            sharing.log_in(login, 4, NEVER)

    with ThreadPoolExecutor(3) as pool:
        [*pool.map(attempt, range(3))]
    assert len(runs) == 1
    monkeypatch.setattr(route, "first_proxy", lambda _: "")
    attempt(None)
    assert len(runs) == 2


def test_an_open_connection_needs_no_launcher(configure, login, monkeypatch):
    path = sharing.log_in(login, NEVER, NEVER)
    monkeypatch.delattr(sharing, "_run")
    assert sharing.log_in(login, 4) == path


def test_a_login_removes_only_old_leftovers(configure, login):
    own, tag = launcher.own_directory(), os.getpid()
    paths = [own / f"run-old{tag}", own / f"{tag}.lock", own / f"run-new{tag}", own / f"file{tag}"]
    paths[0].mkdir()
    for path in paths[1:]:
        path.touch()
    for path in (*paths[:2], paths[3]):
        os.utime(path, (0, 0))
    sharing.log_in(login, NEVER, NEVER)
    assert [path.exists() for path in paths] == [False, False, True, True]
    for path in paths[2:]:
        path.unlink()


@contextlib.contextmanager
def cable(port):
    """Give a port that leads to this one, and a function after which it passes nothing on."""
    ends, dead = [], [0]

    def cut(*, for_good=True):
        dead[0] = float("inf") if for_good else len(ends)

    def copy(source, target):
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and ends.index(source) >= dead[0]:
                target.sendall(data)

    def serve():
        with contextlib.suppress(OSError):
            while True:
                pair = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                ends.extend(pair)
                for each in (pair, pair[::-1]):
                    threading.Thread(target=copy, args=each, daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        try:
            yield listener.getsockname()[1], cut
        finally:
            for each in (listener, *ends):
                with contextlib.suppress(OSError), each:
                    each.shutdown(socket.SHUT_RDWR)


def test_a_machine_that_dies_under_a_shared_connection_is_silent(
    configure, login, server, monkeypatch
):
    with cable(server.port) as (port, cut), client.open_temporary(login, dial_seconds=1) as node:
        configure(f"Port {port}")
        shared = sharing.log_in(login, NEVER, NEVER)
        cut()
        monkeypatch.setattr(client, "_START_SECONDS", 0)
        status, _, log = client.run_command(node, "true", b"", NEVER)
        assert not shared.exists()
    reason = failure_reason(login, status, log)
    assert (kind_of(reason), "timed out" in reason) == (None, True)


@pytest.mark.parametrize("way", ["direct", "jump", "bastion"])
def test_commands_leave_a_dead_shared_connection_and_run_once(
    configure, login, server, folder, tmp_path, monkeypatch, way
):
    answers, runs = sharing._is_responsive, folder / f"runs-{way}"
    monkeypatch.setattr(sharing, "_is_responsive", lambda path, _: answers(path, 1))
    monkeypatch.setattr(exchange, "_ANSWER_SECONDS", 0)
    login = replace(login, bastion=replace(login, host="one") if way == "bastion" else None)
    (script := tmp_path / "script").write_text(f"echo ran >>{runs}")

    def run(stdin):
        with client.open_temporary(login) as node:
            if stdin:
                return client.run_command(node, "sh -s", stdin, NEVER)[0]
            process = client.start_command(node, "sh -s")
            process.communicate(script.read_bytes(), NEVER)
            return process.returncode

    # By itself, `ssh` must not end the connection.
    patient = launcher.script().replace("CountMax=30", "CountMax=9999")
    monkeypatch.setattr(launcher, "script", lambda: patient)
    with cable(server.port) as (port, cut), script.open("rb") as file, ThreadPoolExecutor() as pool:
        first = "node" if way == "direct" else "one"
        configure(f"{JUMP * (way == 'jump')}Host {first}\nPort {port}")
        sharing.log_in(login, NEVER, NEVER)
        cut(for_good=False)
        offer = exchange.ProgramOffer(b"", file)
        assert {*pool.map(run, [script.read_bytes(), script.read_bytes(), offer, None])} == {0}
        assert step(login, f"cat {runs}").stdout == "ran\n" * 4


def test_an_update_holds_no_dead_connection_for_its_steps(configure, login, monkeypatch):
    before = step(login, "printenv SSH_CONNECTION").stdout
    sharing.log_in(login, NEVER, NEVER)
    monkeypatch.setattr(sharing, "_is_responsive", lambda *_: False)
    asyncio.run(OpenConnections().await_first_login(login))
    assert step(login, "printenv SSH_CONNECTION").stdout not in {"", before}


def test_a_step_alone_outlasts_a_dead_shared_connection(configure, login, server, monkeypatch):
    brief = launcher.script().replace("CountMax=30", "CountMax=1")
    with cable(server.port) as (port, cut):
        configure(f"Port {port}")
        with monkeypatch.context() as first:
            first.setattr(launcher, "script", lambda: brief)
            sharing.log_in(login, NEVER, NEVER)
        cut(for_good=False)
        assert step(login, "cat", "input").stdout == "input"


def test_a_connection_that_opens_a_session_is_not_dead(configure, login, monkeypatch):
    shared, run = sharing.log_in(login, NEVER, NEVER), subprocess.run

    def never_ends(argv, **options):
        raise subprocess.TimeoutExpired(argv, NEVER, stderr=run(argv, **options).stderr)

    monkeypatch.setattr(subprocess, "run", never_ends)
    sharing.drop_if_dead(login, NEVER)
    assert shared.exists()


def test_a_slow_start_is_no_silence(configure, login, monkeypatch):
    monkeypatch.setattr(client, "_START_SECONDS", 0)
    with client.open_temporary(login) as node:
        first = client.run_command(node, "sh -s", b"echo $SSH_CONNECTION", NEVER)
        sharing.drop_if_dead(login, NEVER)
        assert first == (0, step(login, "printenv SSH_CONNECTION").stdout, "")
        # The limit begins after the check for silence, so the command must outlast any check.
        with pytest.raises(InspectionError, match="timed out"):
            client.run_command(node, "while echo; do sleep 1; done", b"", 0.5)


def test_a_missing_key_and_a_lax_umask_do_no_harm(configure, login):
    argv = [*launcher.interpreter(replace(login, key_file="~/.ssh/none")), "echo ran"]
    done = subprocess.run(argv, capture_output=True, umask=0, check=False, timeout=NEVER)
    assert (done.stdout, done.stderr) == (b"ran\n", b"")


def test_the_stacks_key_may_be_in_the_home(configure, login, folder):
    file = configure()
    file.write_text(file.read_text().replace(f"{folder}/user", "/none"))
    file.with_name("stack").symlink_to(folder / "user")
    assert step(replace(login, key_file="~/.ssh/stack"), "echo ran").stdout == "ran\n"


def test_only_our_port_is_forwarded(configure, login, server, tmp_path):
    ours, personal = free_port(), free_port()
    configure(f"{JUMP}LocalForward 127.0.0.1:{personal} 127.0.0.1:{server.port}")
    wanted = f"127.0.0.1:{ours}:127.0.0.1:{server.port}"
    with (
        client.open_temporary(login) as node,
        forwarding.open_tunnel(node, wanted, tmp_path / "log", float("inf")) as process,
    ):
        with socket.create_connection(("127.0.0.1", ours), NEVER) as through:
            assert through.recv(4) == b"SSH-"
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", personal), NEVER)
        assert process.poll() is None
    assert process.poll() is not None


@pytest.mark.parametrize(
    ("configuration", "words"),
    [("User nobody", "ssh-copy-id"), ("Port {closed}", "node port {closed} is open to this")],
)
def test_the_dashboards_explain_a_failed_login(configure, login, configuration, words):
    closed = closed_port()
    configure(configuration.format(closed=closed))
    monitor = DeployedMonitor(login, f"http://127.0.0.1:{closed}", "")
    with (
        pytest.raises(ReportedError, match=words.format(closed=closed)),
        dashboards.forward_port(monitor, free_port(), "own"),
    ):
        pass


def test_a_follower_ends_with_its_input(configure, login, tmp_path, monkeypatch):
    monkeypatch.setattr(journal, "_SCRIPT", f"echo {journal._READY}; cat; echo last")
    monkeypatch.setattr(journal, "_SECONDS", NEVER)
    lines = []
    journal.Follower(replace(login, sudo=True), tmp_path, lines.append).close()
    assert lines == ["last"]
