"""The commands that messages advise for a machine behind the stack's bastion, run as printed."""

import os
import re
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.errors import LoginError
from etcd_component.ssh.settings import config
from etcd_component.ssh.trust.history import History
from etcd_component.ssh.trust.pins import PersonalTrust
from tests.integration.ssh.openssh import configure, folder, login, server
from tests.support.running.waiting import NEVER

__all__ = ["configure", "folder", "login", "server"]

pytestmark = pytest.mark.root


def to_try_a_login(login):
    return str(failures.silent_proxy_failure(login, ""))


def to_copy_a_key(login):
    log = f"Permission denied (publickey).\netcd-ssh: no login as root@node port {login.port}"
    return str(failures.diagnose_login(login, log))


def to_accept_a_host_key(login):
    trust = PersonalTrust(config.own_config(login), [Path.home() / "known"], is_own=False)
    known = trust.files[0].read_text()
    trust.files[0].write_text("")
    with pytest.raises(LoginError) as caught:
        trust.pin(replace(login, host_key=None), History())
    trust.files[0].write_text(known)
    return caught.value.findings[0][1]


@pytest.mark.parametrize("advice", [to_try_a_login, to_copy_a_key, to_accept_a_host_key])
@pytest.mark.parametrize("host", ["127.0.0.1", "alias"])
def test_advice_works_for_a_node_that_is_its_own_bastion(
    configure, login, server, folder, tmp_path, monkeypatch, advice, host
):
    # By itself, `ssh` ignores HOME.
    (tmp_path / "ssh").write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} -F "{configure()}" "$@"')
    (tmp_path / "ssh").chmod(0o700)
    gate = replace(login, host="127.0.0.1", port=server.port, user="root")
    line = re.search(r"`(ssh(-copy-id)? .*?)`", advice(replace(gate, host=host, bastion=gate)))[1]
    done = subprocess.run(
        ["/bin/sh", "-c", line.replace("ssh-copy-id", f"ssh-copy-id -n -i {folder}/user")],
        env=os.environ | {"PATH": f"{tmp_path}:{os.environ['PATH']}"},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
        timeout=NEVER,
    )
    assert done.returncode == 0, done.stderr
