"""The launcher's short path through a connection that is open, and when it must not take that."""

import os
import runpy
import shutil
import socket
import subprocess
import tempfile
from dataclasses import replace
from pathlib import Path

import pytest

from dev import released
from etcd_component.ssh import client, launcher
from etcd_component.ssh.connections import sharing
from etcd_component.ssh.sudo.sudo_password import ASKPASS
from tests.integration.ssh.openssh import configure, folder, login, public, server, step
from tests.support.running.waiting import NEVER
from tests.support.servers import sshd
from tests.support.servers.ports import closed_port

__all__ = ["configure", "folder", "login", "server"]

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("patient_logins")]

PROGRAMS = ["id", "mktemp", "setsid", "timeout", "ssh", "cat", "cksum", "ssh", "rm"]
"""The first `ssh` reads the configuration, and the second runs the line."""
CONNECTION = "printenv SSH_CONNECTION"


@pytest.fixture
def count_programs(tmp_path, monkeypatch):
    """A function after which only these programs exist. It returns the file that lists each run."""

    def count(*names):
        (programs := tmp_path / "bin").mkdir()
        for name in names:
            script = f'echo {name} >>{programs}/ran; exec {shutil.which(name)} "$@"'
            (programs / name).write_text(f"#!/bin/sh\n{script}\n")
            (programs / name).chmod(0o700)
        monkeypatch.setenv("PATH", str(programs))
        return programs / "ran"

    return count


def leave_stale_socket(login):
    """Leave what a killed `ssh` does."""
    (path := sharing.log_in(login, NEVER, NEVER)).unlink()
    with socket.socket(socket.AF_UNIX) as stale:
        stale.bind(str(path))


@pytest.mark.parametrize(
    ("shell", "way"), [("dash", "direct"), ("bash", "jump"), ("zsh", "bastion")]
)
def test_a_step_starts_few_programs(configure, login, count_programs, shell, way):
    configure("Host node\nProxyJump root@one" * (way == "jump"))
    login = replace(login, user="root", bastion=login if way == "bastion" else None)
    sharing.log_in(login, NEVER, NEVER)
    shell, ran = shutil.which(shell), count_programs(*PROGRAMS)
    done = subprocess.run(
        [*launcher.interpreter(login), "sudo -n sh -s"],
        executable=shell,
        input=b"pwd; echo err >&2; exit 3",
        capture_output=True,
        check=False,
        timeout=NEVER,
    )
    assert (done.returncode, done.stdout, done.stderr) == (3, b"/root\n", b"err\n")
    assert ran.read_text().split() == PROGRAMS


def test_our_own_command_adds_three_ssh_for_a_login(configure, login, count_programs, monkeypatch):
    monkeypatch.setattr(client, "_START_SECONDS", NEVER)
    ran = count_programs(*PROGRAMS, "grep")
    for count in 5, 2:
        assert client.run_once(login, "cat", b"input", NEVER) == (0, "input", "")
        assert ran.read_text().split().count("ssh") == count
        ran.unlink()


def test_no_personal_option_alters_a_later_step(configure, login, tmp_path, monkeypatch):
    monkeypatch.setenv("LC_PERSONAL", "sent")
    configure(
        "StdinNull yes\nRemoteCommand echo other\nRequestTTY force\nSessionType none\n"
        f"SendEnv LC_*\nSetEnv ALSO=sent\nLogLevel DEBUG\nControlPath {tmp_path}/master"
    )
    for _ in range(2):
        done = step(login, "sh -s", 'echo "[$LC_PERSONAL$ALSO$SSH_TTY] $ETCD_SSH"')
        assert (done.returncode, done.stdout, done.stderr) == (0, "[] 1\n", "")


def test_another_pin_or_an_edited_include_counts_at_once(configure, login, folder, tmp_path):
    configure(f"Include {tmp_path}/included")
    assert step(login, "true").returncode == 0
    assert "has changed" in step(replace(login, host_key=public(folder / "ca")), "true").stderr
    for edit in f"Port {closed_port()}", "ProxyCommand false":
        (tmp_path / "included").write_text(edit)
        assert "no login as root@node" in step(login, "true").stderr


@pytest.mark.parametrize("ending", ["exit 255", "kill -KILL $PPID"])
def test_a_line_that_has_started_is_not_repeated(configure, login, folder, server, ending):
    sharing.log_in(login, NEVER, NEVER)
    runs = folder / ending.split()[0]
    done = step(login, f"echo ran >>{runs}; {ending}")
    assert (done.returncode, runs.read_text()) == (255, "ran\n")
    assert done.stderr.endswith(f"the connection as root@node port {server.port} was lost\n")


def test_a_stale_socket_is_replaced_even_without_a_login_shell(configure, login, monkeypatch):
    monkeypatch.setenv("SHELL", "/bin/false")
    leave_stale_socket(login)
    done = step(login, "sh -s", CONNECTION)
    assert (done.returncode, done.stdout, done.stderr) == (0, step(login, CONNECTION).stdout, "")


def test_the_login_after_a_stale_socket_checks_the_host_key(configure, login):
    leave_stale_socket(login)
    (Path.home() / ".ssh/known_hosts").write_text(f"@revoked * {login.host_key}\n")
    done = step(login, "echo ran")
    assert (done.returncode, done.stdout, "REVOKED" in done.stderr) == (255, "", True)
    assert "no login as root@node" in done.stderr.splitlines()[-1]


def test_a_password_is_given_after_a_stale_socket_too(configure, login, folder, monkeypatch):
    for name, script in {
        "askpass": f"echo >>{folder}/asked; echo right",
        "sudo": 'printf %s "$4" >&2; shift 4; read -r given; [ "$given" = right ] && exec "$@"',
    }.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o700)
    monkeypatch.setenv(ASKPASS, str(folder / "askpass"))
    monkeypatch.setenv("ETCD_SUDO_RUN", str(os.getpid()))
    # The server has no other user than root.
    with_sudo = launcher.script().replace('[ "$_user" = root ]', "false")
    monkeypatch.setattr(launcher, "script", lambda: with_sudo)
    leave_stale_socket(login)
    for count in 1, 2:
        done = step(login, "sudo -n cat", "input", before=f"PATH={folder}:$PATH; ")
        assert (done.returncode, done.stdout, done.stderr) == (0, "input", "")
        assert (folder / "asked").read_text() == "\n" * count


def test_a_step_gets_its_own_connection_if_no_session_is_left(configure, login, request):
    with (
        tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp") as name,
        sshd.running(home := Path(name), request, MaxSessions="1") as strict,
    ):
        configure(f"Port {strict.port}\nIdentityFile {home}/user")
        login = replace(login, host_key=public(home / "host"))
        argv = [*launcher.interpreter(login), f"{CONNECTION}; cat"]
        with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as first:
            shared, done = first.stdout.readline().decode(), step(login, "sh -s", CONNECTION)
    assert (done.returncode, done.stdout in {"", shared}, done.stderr) == (0, False, "")


@pytest.mark.parametrize("status", [0, 1])
def test_the_removal_of_a_forced_command_counts_at_once(configure, login, request, status):
    with (
        tempfile.TemporaryDirectory(prefix="sshd-", dir="/tmp") as name,
        sshd.running(home := Path(name), request, AuthorizedKeysFile=f"{name}/keys") as own,
    ):
        configure(f"Port {own.port}\nIdentityFile {home}/user")
        login = replace(login, host_key=public(home / "host"))
        for option, ended in (f'command="exit {status}" ', (status, "")), ("", (0, "ran\n")):
            (home / "keys").write_text(f"{option}{public(home / 'user')}\n")
            assert client.run_once(login, "echo ran", b"", NEVER)[:2] == ended


def test_the_launcher_of_0_7_works_beside_todays(configure, login, tmp_path, monkeypatch):
    released.unpack("0.7", tmp_path)
    source = tmp_path / "etcd_component/ssh"
    with monkeypatch.context() as former:
        former.setattr(launcher.resources, "files", lambda _: source)
        old = runpy.run_path(str(source / "launcher.py"))["interpreter"](login)
    assert launcher.script() not in old
    used = [
        subprocess.check_output([*each, CONNECTION], stdin=subprocess.DEVNULL, timeout=NEVER)
        for each in [old, launcher.interpreter(login)] * 2
    ]
    assert used[:2] == used[2:]
