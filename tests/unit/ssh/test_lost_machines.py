"""A machine that goes away during a command or a step."""

import subprocess
import time
from unittest.mock import Mock

import pulumi
import pytest

from etcd_component.observe.connections import logins
from etcd_component.resources.messages import lost_connections
from etcd_component.ssh import client
from etcd_component.ssh.diagnosis import plugin_errors
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.ssh.errors import StalledError
from tests.unit.helpers.codes import Code
from tests.unit.helpers.nodes.local_shell import NODE, with_start_file
from tests.unit.helpers.program.recording import cluster, record


def test_the_output_of_start_files_is_not_that_of_the_command(monkeypatch):
    with_start_file(monkeypatch, "printf Ahoy")
    assert client.run_session(NODE, "echo {}", b"", 60) == client.SshSession(0, "{}\n", "", "Ahoy")


@pytest.mark.parametrize(("before", "is_lost"), [("", True), ("exit 255", False)])
def test_a_lost_connection_differs_from_a_failed_login(monkeypatch, before, is_lost):
    with_start_file(monkeypatch, before)
    status, _, log = client.run_command(NODE, "exit 255", b"", 60)
    assert ("the machine went away" in failure_reason(NODE.login, status, log)) is is_lost


@pytest.mark.parametrize(
    ("error", "event"),
    [
        ('wait: remote command exited without exit status or exit signal: running "x":\n', "went"),
        ('EOF: running "x":\n', "went"),
        ("failed to copy file: connection lost", "went"),
        ("after 10 failed attempts: dial tcp 10.0.0.1:22: i/o timeout", "does"),
        ("after 10 failed attempts: dial tcp: lookup node: no such host", ""),
        ("after 10 failed attempts: ssh: handshake failed: EOF", "does"),
        ('Process exited with status 1: running "x":\netcd-node: connection reset', ""),
    ],
)
def test_errors_of_the_plugin(error, event):
    text = plugin_errors.explanation("etcd-1-member", "10.0.0.1", 22, error, lambda _: "")
    assert text.removeprefix("etcd-1-member: the machine 10.0.0.1 ")[:4] == event


@pytest.mark.parametrize(
    ("answer", "is_gone"),
    [
        ((255, "", "Connection timed out"), True),
        ((255, "", "Permission denied (publickey)."), False),
        ((255, "", "Host key verification failed."), False),
        ((1, "20.50 1.00\n", ""), True),
        ((0, f"9000.50 1.00\n1 (systemd) {'0 ' * 19}7 0\n", ""), False),
        ((0, f"9000.50 1.00\n1 (systemd) {'0 ' * 19}899000 0\n", ""), True),
    ],
)
def test_a_machine_has_gone_away_if_it_is_silent_or_has_booted(monkeypatch, answer, is_gone):
    monkeypatch.setattr(client, "run_once", lambda *_: answer)
    assert logins.has_gone_away(NODE.login, time.monotonic() - 100) is is_gone


def test_every_step_has_the_hook_that_explains_it(monkeypatch):
    asked = []
    monkeypatch.setattr(
        lost_connections,
        "explain_on_error",
        lambda *step: asked.append(step) or pulumi.ResourceOptions(),
    )
    record(cluster(1))
    assert {("etcd-1-agent", "10.10.10.10", 22), ("etcd-1-member", "10.10.10.10", 22)} <= set(asked)


@pytest.mark.parametrize(
    "error",
    [
        "after 10 failed attempts: dial tcp 10.0.0.1:2222: connect: connection refused",
        "after 10 failed attempts: ssh: rejected: connect failed (Connection refused)",
        "proxy: after 10 failed attempts: dial tcp 10.0.0.9:2222: connect: connection refused",
        'EOF: running "x":',
    ],
)
def test_a_machine_whose_etcd_answers_is_not_called_dead(error):
    text = plugin_errors.explanation("step", "10.0.0.1", 2222, error, lambda _: "it answers")
    assert "to any port 2222`" in text
    assert "dead-machine" not in text


@pytest.mark.parametrize(
    ("reason", "words"),
    [
        ("administratively prohibited (open failed)", "Fix: on the bastion, set `AllowTcpForw"),
        ("connect failed (No route to host)", "the machine 10.0.0.1 does not answer"),
    ],
)
def test_a_bastion_that_rejects_the_way_has_answered(reason, words):
    error = f"proxy: after 10 failed attempts: ssh: rejected: {reason}"
    assert words in plugin_errors.explanation("step", "10.0.0.1", 22, error, lambda _: "")


def test_every_command_names_the_rate_limit():
    log = "ssh: connect to host node port 22: Connection refused"
    assert "`ufw limit`" in failure_reason(NODE.login, 255, log)


@pytest.mark.parametrize(
    ("line", "starts", "code"),
    [
        ("sudo -n id", 1, "sudo-is-slow"),
        ("sudo -n id", 2, "command-is-slow"),
        ("id", 1, "command-is-slow"),
    ],
)
def test_a_timeout_after_the_login_names_what_was_slow(monkeypatch, line, starts, code):
    late = subprocess.TimeoutExpired("ssh", 9, f"{client._STARTED}\n".encode() * starts)
    process = Mock(**{"communicate.side_effect": late})
    monkeypatch.setattr(client.SshClient, "start", lambda *_, **__: process)
    monkeypatch.setattr(client, "abort", Mock())
    with pytest.raises(StalledError) as raised:
        client.run_session(NODE, line, b"", 9)
    (reason,) = raised.value.args
    assert reason.problem == Code(code)
    assert ("name servers" in reason) is line.startswith("sudo")
