"""The launcher with OpenSSH's client and server, and what a person's configuration may do."""

import getpass
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest

from dev.waiting import eventually
from etcd_component.model.login import AUTHORITY
from etcd_component.ssh import client, launcher
from etcd_component.ssh.connections import sharing
from tests.integration.ssh.openssh import configure, folder, login, public, server, step
from tests.support.running.waiting import NEVER
from tests.support.servers.ports import closed_port

__all__ = ["configure", "folder", "login", "server"]

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("patient_logins")]


def connection(login):
    done = step(login, "printenv SSH_CONNECTION")
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_a_line_gets_its_input_and_returns_its_streams_and_status(configure, login):
    done = step(login, "sh -s", "echo out; echo err >&2; exit 3")
    assert (done.returncode, done.stdout, done.stderr) == (3, "out\n", "err\n")


def test_no_personal_option_alters_a_step(configure, login, tmp_path, monkeypatch):
    monkeypatch.setenv("PERSONAL", "sent")
    configure(
        "IgnoreUnknown UseKeychain\nUseKeychain yes\nStdinNull yes\nRemoteCommand echo other\n"
        "RequestTTY force\nSessionType none\nForkAfterAuthentication yes\nForwardAgent yes\n"
        f"PermitLocalCommand yes\nLocalCommand touch {tmp_path}/ran\nSendEnv PERSONAL\n"
        f"SetEnv ALSO=sent\nRemoteForward {tmp_path}/none/socket localhost:1\nLogLevel DEBUG\n"
        f"ExitOnForwardFailure yes\nControlMaster yes\nControlPath {tmp_path}/master\n"
        "ControlPersist yes"
    )
    done = step(login, "sh -s", 'echo "[$PERSONAL$ALSO$SSH_TTY$SSH_AUTH_SOCK]"')
    assert (done.returncode, done.stdout, done.stderr) == (0, "[]\n", "")
    assert [path.name for path in tmp_path.iterdir()] == ["a home"]


def test_warnings_about_a_personal_file_stay_out_of_a_steps_output(configure, login):
    file = configure("RSAAuthentication yes\nLogVerbose *")
    own = subprocess.run(["ssh", "-GF", file, "node"], capture_output=True, text=True, check=True)
    assert str(file) in own.stderr
    done = step(login, "echo ran")
    assert (done.stdout, done.stderr) == ("ran\n", "")


@pytest.mark.parametrize("hop", ["node", "bastion"])
def test_no_personal_option_weakens_a_pin(configure, login, folder, tmp_path, hop):
    file = configure(
        "StrictHostKeyChecking no\nNoHostAuthenticationForLocalhost yes\nUpdateHostKeys yes\n"
        f"KnownHostsCommand /bin/echo * {login.host_key}\nControlMaster auto\n"
        f"ControlPath /tmp/{tmp_path.name}-{os.getpid()}\nGlobalKnownHostsFile {tmp_path}/known"
    )
    (tmp_path / "known").write_text(f"* {login.host_key}\n")
    right = replace(login, bastion=replace(login, host="gate"))
    other = public(folder / "ca")
    wrong = {
        "node": replace(right, host_key=other),
        "bastion": replace(right, bastion=replace(right.bastion, host_key=other)),
    }[hop]
    own = ["ssh", "-F", file, "-lroot", "node", "echo open; cat"]
    with subprocess.Popen(own, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as personal:
        assert personal.stdout.readline() == b"open\n"
        assert connection(right)
        done = step(wrong, "echo ran")
    assert (done.returncode, done.stdout) == (255, "")
    assert f"Host key for {hop} has changed" in done.stderr


def test_a_pinned_authority_vouches_only_for_the_pinned_name(configure, login, folder):
    configure("HostKeyAlias certified")
    login = replace(login, host_key=AUTHORITY + public(folder / "ca"))
    assert connection(replace(login, principal="certified"))
    done = step(replace(login, principal="another"), "echo ran")
    assert (done.returncode, done.stdout) == (255, "")
    assert "name is not a listed principal" in done.stderr


@pytest.mark.parametrize(
    "way",
    [
        "ProxyJump one,two",
        "ProxyCommand ssh -F ~/.ssh/config -lroot -W %h:%p one",
        "ProxyJump two\nMatch originalhost two\nProxyJump one",
    ],
)
def test_steps_share_one_login_through_a_proxy(configure, login, way):
    configure(f"Host node\n{way}\nHost one two\nUser root")
    assert connection(login) == connection(login)


def test_commands_that_start_at_once_share_one_login(configure, login):
    configure("Host node\nProxyJump root@one")

    def ask(_):
        return client.run_once(login, "printenv SSH_CONNECTION", b"", NEVER)[1]

    with ThreadPoolExecutor(3) as pool:
        assert {*pool.map(ask, range(3))} == {connection(login)}


def test_machines_behind_a_hop_share_one_login_there(configure, login, tmp_path, monkeypatch):
    monkeypatch.setattr(sharing, "_BASTION_SECONDS", NEVER)
    dialled, tunnel = tmp_path / "dialled", "ssh -F ~/.ssh/config -lroot -W %h:%p outer"
    # Logins take turns by the hop's name, so a test in another process must not have that name.
    hop = f"hop{os.getpid()}"
    configure(
        f"Host node*\nProxyJump root@{hop}\n"
        f"Host {hop}\nProxyCommand sh -c 'echo >>{dialled}; exec {tunnel}'"
    )
    logins = [replace(login, host=f"node{number}") for number in range(3)]
    with ThreadPoolExecutor(3) as pool:
        assert len({*pool.map(lambda each: sharing.log_in(each, NEVER, NEVER), logins)}) == 3
    assert dialled.read_text() == "\n"


def test_a_hop_asks_nothing(configure, login, tmp_path, monkeypatch):
    askpass = tmp_path / "askpass"
    askpass.write_text(f"#!/bin/sh\ntouch {tmp_path}/asked; echo yes")
    askpass.chmod(0o700)
    monkeypatch.setenv("SSH_ASKPASS", str(askpass))
    monkeypatch.setenv("SSH_ASKPASS_REQUIRE", "force")
    configure("Host node\nProxyJump root@one\nHost one\nUserKnownHostsFile /dev/null")
    done = step(login, "echo ran")
    assert (done.returncode, done.stdout) == (255, "")
    assert "Host key verification failed" in done.stderr
    assert not (tmp_path / "asked").exists()


def test_the_words_of_a_failing_proxy_are_shown(configure, login, server):
    configure("ProxyCommand sh -c 'echo the token has expired >&2'")
    lines = step(login, "echo ran").stderr.splitlines()
    assert lines[0] == "the token has expired"
    assert lines[-1] == f"etcd-ssh: no login as root@node port {server.port} through a proxy"


def test_only_the_login_is_retried(configure, login, tmp_path):
    tried = tmp_path / "tried"
    proxy = tmp_path / "proxy"
    proxy.write_text(
        f'echo >>{tried}; [ "$(wc -l <{tried})" -gt 2 ] &&'
        ' exec ssh -F "$HOME/.ssh/config" -lroot -W "$1" one'
    )
    configure(f"Host node\nProxyCommand sh {proxy} %h:%p")
    done = step(login, "sh -s", "echo ran; exit 255", pauses="0 0 0")
    assert (done.returncode, done.stdout) == (255, "ran\n")
    assert done.stderr.endswith("through a proxy was lost\n")


def test_a_refused_login_is_tried_once(configure, login, tmp_path):
    tried = tmp_path / "tried"
    tunnel = "ssh -F ~/.ssh/config -lroot -W %h:%p one"
    configure(f"Host node\nUser nobody\nProxyCommand sh -c 'echo >>{tried}; exec {tunnel}'")
    assert "Permission denied" in step(login, "echo ran", pauses="0 0").stderr
    assert tried.read_text() == "\n"


@pytest.mark.parametrize(
    ("stack", "configured", "user"),
    [
        ("", "", "root"),
        ("", "User alice", "alice"),
        ("", "User bob", "bob"),
        ("", "Match final host 127.0.0.1\nUser alice", "alice"),
        ("admin", "User bob", "admin"),
    ],
)
def test_the_user_is_the_stacks_else_the_persons_else_root(
    configure, login, tmp_path, monkeypatch, stack, configured, user
):
    # For a local user alice: `ssh` takes the local name from the system, so it is renamed here.
    me = getpass.getuser()
    for name, script in {
        "id": '[ "$1" = -un ] && echo alice || exec /usr/bin/id "$@"',
        "ssh": f'case "$*" in *" -l "*) exec /usr/bin/ssh "$@";; *-TG*) ;; *) exit 9;; esac\n'
        f'grep -qs root "${{2%/*}}/last" && exec /usr/bin/ssh "$@"\n'
        f"/usr/bin/ssh \"$@\" | sed 's/^user {me}$/user alice/'",
    }.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o700)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    configure(configured)
    done = step(replace(login, user=stack, port=closed_port()), "true")
    assert f"no login as {user}@node" in done.stderr


def test_a_line_with_sudo_runs_as_in_roots_own_login(configure, login):
    configure()
    done = step(login, "sudo -n sh -s -- \\\n  'a b'", 'echo "$PWD [$SUDO_UID] $1"')
    assert done.stdout == "/root [] a b\n"


def test_a_first_use_learns_both_host_keys(configure, login):
    unpinned = replace(login, host_key=None, first_use=True)
    first = replace(unpinned, bastion=replace(unpinned, host="gate"))
    with client.open_temporary(first) as node:
        assert client.run_command(node, "true", b"", NEVER)[0] == 0
        learned = node.with_host_keys(first)
    assert learned.host_key == learned.bastion.host_key == login.host_key


def test_personal_sharing_hides_no_bastion_from_a_first_use(configure, login):
    configure("ControlMaster auto\nControlPersist 20")
    unpinned = replace(login, host_key=None, first_use=True)
    for host in ("one", "two"):
        first = replace(unpinned, host=host, bastion=replace(unpinned, host="gate"))
        with client.open_temporary(first) as node:
            assert client.run_command(node, "true", b"", NEVER)[0] == 0
            assert node.with_host_keys(first).bastion.host_key == login.host_key


def test_a_node_may_be_the_stacks_bastion(configure, login, server):
    configure()
    node = replace(login, host="127.0.0.1", port=server.port)
    assert connection(replace(node, bastion=node))


def test_the_bastions_user_is_not_that_of_a_node_with_its_name(configure, login):
    configure()
    done = step(replace(login, bastion=replace(login, user="nobody")), "true")
    assert done.stderr.startswith("nobody@")
    assert "no login as root@node" in done.stderr


@pytest.mark.parametrize("option", ["StdinNull yes", "ProxyUseFdpass yes"])
def test_no_personal_option_breaks_the_stacks_bastion(configure, login, option):
    configure(option)
    assert connection(replace(login, bastion=replace(login, host="gate")))


@pytest.mark.parametrize("shell", ["sh", "fish", "tcsh"])
def test_any_local_shell_reaches_a_bastion_with_an_ipv6_address(
    configure, login, folder, monkeypatch, shell
):
    monkeypatch.setenv("SHELL", shutil.which(shell))
    configure()
    gate = replace(login, host="::1")
    assert connection(replace(login, bastion=gate))
    wrong = replace(login, bastion=replace(gate, host_key=public(folder / "ca")))
    assert "Host key for bastion has changed" in step(wrong, "true").stderr


def test_a_proxy_command_gets_the_persons_variable_proxy(configure, login, monkeypatch):
    monkeypatch.setenv("proxy", "squid:3128")
    configure("ProxyCommand sh -c 'echo $proxy >&2'")
    assert step(login, "true").stderr.splitlines()[0] == "squid:3128"


def test_a_shared_connection_ends_unless_it_is_kept_open(configure, login, monkeypatch):
    brief = launcher.script().replace("ControlPersist=30", "ControlPersist=6")
    monkeypatch.setattr(launcher, "script", lambda: brief)
    kept = sharing.log_in(login, NEVER, NEVER)
    with sharing.keep_open(kept):
        idle = sharing.log_in(replace(login, host="other"), NEVER, NEVER)
        eventually("the idle connection is closed", lambda: not idle.exists(), NEVER, pause=0.01)
        assert kept.exists()
    eventually("the kept connection is closed", lambda: not kept.exists(), NEVER, pause=0.01)


def test_a_login_is_read_back_from_the_arguments(login):
    gate = replace(login, host="gate", port=2222, user="DOMAIN\\a b", key_file="~/.ssh/gate")
    whole = replace(
        login, sudo=True, host_key=f"{AUTHORITY}ssh-rsa AAAA", principal="a.example", bastion=gate
    )
    assert launcher.parse_login(launcher.arguments(launcher.interpreter(whole)), sudo=True) == whole
    assert launcher.arguments(["/bin/sh", "-c"]) is None


def test_a_proxy_that_prompts_fails_without_the_terminal(configure, login):
    configure("ProxyCommand sh -c 'read answer </dev/tty || echo no terminal >&2'")
    # As under Pulumi, the launcher is in a background group of a session with a terminal.
    background = "import subprocess, sys; subprocess.run(sys.argv[1:], process_group=0)"
    argv = [sys.executable, "-c", background, *launcher.interpreter(login, pauses=""), "echo ran"]
    leader, follower = os.openpty()
    with os.fdopen(leader), os.fdopen(follower) as terminal:
        done = subprocess.run(
            ["setsid", "--wait", "--ctty", *argv],
            stdin=terminal,
            capture_output=True,
            text=True,
            check=False,
            timeout=NEVER,
        )
    assert "no terminal" in done.stderr


@pytest.mark.parametrize("is_open", [False, True])
def test_a_line_finishes_when_the_plugin_kills_the_launcher(configure, login, is_open):
    if is_open:
        sharing.log_in(login, NEVER, NEVER)
    argv = [*launcher.interpreter(login), "echo started; cat"]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"started\n"
        process.kill()
        assert process.communicate(b"finished")[0] == b"finished"
