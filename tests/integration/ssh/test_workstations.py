"""Workstations on which `ssh NODE` works: a container job, Homebrew's or Apple's ssh, Vagrant."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.cli.commands.init import trust
from etcd_component.model.login import Transport
from etcd_component.ssh import LoginError, LoginSettings, launcher
from etcd_component.ssh.credentials import key_format
from etcd_component.ssh.settings import config
from etcd_component.ssh.trust import handshake
from etcd_component.ssh.trust.history import History
from etcd_component.status.collect import nodes
from tests.integration.ssh.openssh import configure, folder, login, public, server, step
from tests.support.running.waiting import NEVER

__all__ = ["configure", "folder", "login", "server"]

pytestmark = [pytest.mark.root, pytest.mark.usefixtures("patient_logins")]

LOG_IN = f"""
from etcd_component.model.login import Transport
from etcd_component.ssh import LoginSettings, client
for transport in Transport:
    login = LoginSettings(transport=transport).login("localhost")
    with client.open_temporary(login, dial_seconds={NEVER}) as node:
        print(*client.run_command(node, "printf ran", b"", {NEVER}))
"""
APPLE = r"""#!/bin/sh
# Knows Apple's keyword, of which the first value counts, and takes the person's to be `yes`.
keyword=nohostauthenticationforproxycommand
case "$*" in *-TG*) echo "$keyword yes" ;; esac
case "$* $(cat "$2")" in *"$keyword=no"*) lax= ;; *) lax=$LAX ;; esac
exec "$REAL" -oIgnoreUnknown=$keyword $lax "$@"
"""


@pytest.fixture
def wrap_ssh(tmp_path, monkeypatch):
    def wrap(script):
        monkeypatch.setenv("REAL", shutil.which("ssh"))
        (tmp_path / "ssh").write_text(script)
        (tmp_path / "ssh").chmod(0o700)
        monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")

    return wrap


@pytest.mark.parametrize("has_own", [False, True])
def test_home_is_not_the_home_in_passwd(login, server, folder, tmp_path, has_own):
    real, own = tmp_path / "real/.ssh", tmp_path / "job/.ssh"
    for each in real, own:
        each.mkdir(parents=True)
    shutil.copy(folder / "user", real / "id_ed25519")
    (real / "known_hosts").write_text(f"* {login.host_key}\n")
    (real / "config").write_text("Nonsense yes")
    ((own if has_own else real) / "config").write_text(f"HostName 127.0.0.1\nPort {server.port}")
    (tmp_path / "passwd").write_text(f"root:x:0:0::{real.parent}:/bin/sh\n")
    apart = ["unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/passwd; exec "$@"']
    printed = subprocess.check_output(
        [*apart, tmp_path / "passwd", sys.executable, "-c", LOG_IN],
        env={"PATH": os.environ["PATH"], "HOME": str(own.parent)},
        cwd=Path(__file__).parents[3],
        text=True,
    )
    assert printed.split() == ["0", "ran"] * 2


def test_the_systems_file_is_skipped_only_if_rejected(configure, login, tmp_path, monkeypatch):
    system = tmp_path / "ssh_config"
    moved = launcher.script().replace(str(config.SYSTEM_FILE), str(system))
    monkeypatch.setattr(launcher, "script", lambda: moved)
    monkeypatch.setattr(config, "SYSTEM_FILE", system)
    system.write_text("User nobody\n")
    assert config.own_config(login).user == "nobody"
    assert "no login as nobody@" in step(login, "true").stderr
    system.write_text("User nobody\nOnlyOfTheDistribution yes\n")
    assert config.own_config(login).host == "127.0.0.1"
    done = step(replace(login, bastion=login), "echo ran")
    assert (done.stdout, done.stderr) == ("ran\n", "")
    own = str(configure("Nonsense yes"))
    assert own in nodes.login_failure(login, NEVER)
    with pytest.raises(LoginError, match=f"failed: {own}"):
        config.own_config(login)


def test_apples_keyword_turns_no_check_off(configure, login, folder, wrap_ssh, monkeypatch):
    wrap_ssh(APPLE)
    monkeypatch.setenv("LAX", "-oStrictHostKeyChecking=no -oUserKnownHostsFile=/dev/null")
    wrong = replace(login, host_key=public(folder / "ca"))
    assert step(replace(login, bastion=login), "echo ran").stdout == "ran\n"
    assert "for node has changed" in step(replace(wrong, bastion=login), "true").stderr
    assert "for bastion has changed" in step(replace(login, bastion=wrong), "true").stderr
    unpinned = replace(login, host_key=None, bastion=login)
    assert handshake.fetch_trusted_key(unpinned)
    (Path.home() / "known").write_text("")
    assert not handshake.fetch_trusted_key(unpinned)


@pytest.mark.parametrize("transport", Transport)
@pytest.mark.parametrize("nowhere", ["/dev/null", "none"])
@pytest.mark.parametrize("by_init", [True, False])
def test_a_host_key_is_kept_where_ssh_keeps_none(configure, login, transport, nowhere, by_init):
    file = configure(f"UserKnownHostsFile {nowhere}\nStrictHostKeyChecking no\nLogLevel FATAL")
    settings = LoginSettings(transport=transport)
    with pytest.raises(LoginError, match=r"is not in .*\.ssh/known_hosts") as unknown:
        settings.login("node")
    if by_init:
        trusted = [key_format.fingerprint(login.host_key)]
        trust.establish(settings, [settings.declared_login({"host": "node"})], trusted)
    else:
        line = re.search(r"run `(.*?)`", unknown.value.findings[0][1])[1]
        line = re.sub(r"^ssh ", f"ssh -F {shlex.quote(str(file))} ", line)
        subprocess.run(["sh", "-c", line.replace("=ask", "=accept-new")], check=True)
    assert settings.login("node").host_key == login.host_key


def test_pins_and_first_uses_ignore_the_known_hosts_that_ssh_ignores(configure, login, folder):
    file = configure("UserKnownHostsFile /dev/null")
    file.with_name("known_hosts").write_text(f"* {public(folder / 'ca')}\n")
    for transport in Transport:
        settings = LoginSettings(trust_on_first_use=True, transport=transport)
        assert settings.login("node", history=History(is_complete=True)).lacks_host_key
    settings, pinned = LoginSettings(transport=Transport.OPENSSH), History(host_key=login.host_key)
    assert settings.login("node", history=pinned).host_key == login.host_key


def test_known_hosts_may_have_a_blank_in_its_path(configure, login):
    configure(f'UserKnownHostsFile "{Path.home()}/new" /second third')
    assert config.own_config(login).known_hosts == (
        Path.home() / "new",
        Path("/second"),
        Path("third"),
    )


def test_a_personal_hash_hides_no_fingerprint(configure, login, folder):
    configure("FingerprintHash md5")
    wrong, right = (
        replace(login, host_key=public(folder / "ca")),
        key_format.fingerprint(login.host_key),
    )
    for each in wrong, replace(login, bastion=wrong):
        assert f"--host-key {right}" in nodes.login_failure(each, NEVER)
    assert handshake.fetch_trusted_key(login).fingerprint == right


def test_personal_attempts_lengthen_no_wait(configure, login):
    configure("ConnectionAttempts 100")
    assert "connectionattempts 1\n" in step(login, "true", options="-G").stdout
