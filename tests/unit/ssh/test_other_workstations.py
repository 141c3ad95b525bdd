"""Logins of a domain, paths with blanks, and the ways of macOS."""

import base64
import os
import re
import shlex
import subprocess
from pathlib import Path
from unittest.mock import Mock

import pytest

from etcd_component.inventory.stack_config import KEYS
from etcd_component.model.errors import InvalidValue
from etcd_component.ssh import Login, LoginError, client
from etcd_component.ssh.credentials import keys
from etcd_component.ssh.diagnosis import failures
from etcd_component.ssh.settings.config import HostConfig
from etcd_component.ssh.sudo import sudoers
from etcd_component.ssh.trust import host_keys


def advised(error):
    return shlex.split(re.search("`(.*?)`", error.value.findings[0][1])[1])


@pytest.mark.parametrize("user", ["CORP\\", r"\jdoe", r"CORP\\jdoe", "CORP\tom", r"a\"b", "-l"])
def test_a_mangled_login_is_refused(user):
    with pytest.raises(InvalidValue):
        KEYS["sshUser"](user)


@pytest.mark.parametrize("user", [r"CORP\jdoe", r"corp\tom", "jdoe@corp.example", "CORP+jdoe"])
def test_a_login_of_a_domain_reaches_ssh(user):
    assert KEYS["sshBastion"](f"{user}@gate:2222").user == user
    with client.open_temporary(Login("node", 22, KEYS["sshUser"](user))) as node:
        printed, _ = node.start("", "-G", stdout=subprocess.PIPE).communicate()
    assert f"user {user}" in printed.decode().splitlines()


def test_sudoers_lines_escape_the_login():
    login = Login("node", 22, r"CORP\jdoe", sudo=True)
    advice = sudoers.refusal(login, "sudo: sorry, you must have a tty to run sudo")
    assert r"`Defaults:CORP\\jdoe !requiretty` and then the line `CORP\\jdoe ALL=" in advice


def test_the_socket_of_another_agent_needs_openssh(tmp_path, monkeypatch):
    socket = tmp_path / "Group Containers"
    monkeypatch.setattr(keys.identities, "agent_answers", lambda _: True)
    host = HostConfig("n", "n", 22, None, identity_agent=str(socket))
    with pytest.raises(LoginError) as error:
        keys.default_keys(host, None, tmp_path, None)
    assert str(socket) in error.value.cured_by_openssh


def test_hardware_keys_need_openssh(tmp_path):
    fields = b"none", b"none", b"", b"\0\0\0\x1ask-ssh-ed25519@openssh.com"
    cipher, kdf, options, public = (len(each).to_bytes(4) + each for each in fields)
    body = base64.b64encode(b"openssh-key-v1\0" + cipher + kdf + options + b"\0\0\0\1" + public)
    mark = "-----{} OPENSSH PRIVATE KEY-----\n"
    (tmp_path / ".ssh").mkdir()
    file = tmp_path / ".ssh/id_ed25519_sk"
    file.write_text(f"{mark.format('BEGIN')}{body.decode()}\n{mark.format('END')}")
    for more in {}, {"identity_files": (file,)}, {"pkcs11_provider": "token.so"}:
        with pytest.raises(LoginError) as error:
            keys.default_keys(HostConfig("n", "n", 22, None, **more), None, tmp_path, None)
        assert "is for a hardware key" in error.value.cured_by_openssh


def test_a_server_with_only_an_rsa_host_key_needs_openssh():
    log = "Unable to negotiate: no matching host key type found. Their offer: rsa-sha2-512\n"
    assert "set etcd:sshTransport: openssh" in failures.diagnose_login(Login("n", 22, "root"), log)


def test_the_scan_quotes_its_file_and_the_login_of_the_bastion():
    host, bastion = HostConfig("n", "n", 22, None), HostConfig("b", "b", 22, r"CORP\jdoe")
    with pytest.raises(LoginError) as error:
        host_keys.select(host, [], Path("/my files/known"), bastion)
    assert {r"CORP\jdoe@b", "/my files/known"} <= {*advised(error)}


def test_an_ssh_that_has_ended_is_reaped_although_it_cannot_be_killed(monkeypatch):
    monkeypatch.setattr(os, "killpg", Mock(side_effect=PermissionError))
    client.abort(process := subprocess.Popen(["true"]))
    assert process.returncode == 0
