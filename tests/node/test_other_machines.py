"""Machines unlike Debian's defaults: newer programs, hardening, a firewall, a slow clock."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from dev import authority
from dev.lab import Lab
from dev.waiting import eventually
from etcd_component.model import Login
from etcd_component.remote_agent import agent_file, command_line
from etcd_component.ssh import client, dial
from etcd_component.ssh.connections import probe
from etcd_component.ssh.credentials import trial
from etcd_component.ssh.errors import LoginError
from etcd_component.ssh.settings import config
from etcd_component.ssh.trust import host_keys
from tests.node.members import OWNER, PASSWORD, Members, in_parallel, program
from tests.support.packages.conda import conda

pytestmark = pytest.mark.slow

PYTHON, OPENSSH = "3.15.1", "10.5p1"
"""The newest releases on conda-forge."""
NODE, PORT = 10, 2222
MINOR = PYTHON.rpartition(".")[0]

# As on RHEL 8 in FIPS mode: python3 is too old, and the only host key is ECDSA.
_INSTALL = """
printf '#!/bin/sh\\nexit 1\\n' >/usr/local/bin/python3; chmod 755 /usr/local/bin/python3
ln -s /opt/newest/bin/python{minor} /usr/local/bin/python{minor}
ln -s {ssh}/bin/sshd /usr/local/sbin/sshd
mkdir -p /var/empty {ssh}/var/empty {ssh}/var/run
ssh-keygen -q -t ecdsa -N '' -f {ssh}/etc/ssh_host_ecdsa_key
systemd-run -q --collect --unit=newest-sshd {ssh}/bin/sshd -D -e -p {port}
"""
_JOURNAL = "journalctl -u newest-sshd -u 'etcd*' -n 40 --no-pager"
_LIMIT = "/proc/sys/user/max_user_namespaces"


def copy(lab: Lab, source: Path, target: Path | str) -> None:
    unused = ("include", "share", "site-packages", "__pycache__", "*.a", "libicu*", "libstdc*")
    pack = ["tar", "-c", *(f"--exclude={name}" for name in unused), "-C", source, "."]
    unpack = ["sh", "-c", f"mkdir -p {target} && tar -x --no-same-owner -C {target}"]
    with subprocess.Popen(pack, stdout=subprocess.PIPE) as packing:
        subprocess.run(lab.exec_command(NODE, unpack), stdin=packing.stdout, check=True)


@pytest.fixture
def newest(nodes: Lab, monkeypatch: pytest.MonkeyPatch) -> Iterator[Members]:
    """Two instances. The first one's node has the newest Python and sshd, this machine its ssh."""
    ssh, members = conda(f"openssh={OPENSSH}"), Members(nodes, 2)
    try:
        copy(nodes, conda(f"python={PYTHON}"), "/opt/newest")
        copy(nodes, ssh, ssh)  # Its programs have this path built in.
        nodes.exec(NODE, "sh", "-ec", _INSTALL.format(ssh=ssh, minor=MINOR, port=PORT))
        login = Login(members.address(1), PORT, "root")
        eventually("sshd answers", lambda: dial.host_key_types(login), 20)
        monkeypatch.setenv("PATH", f"{ssh}/bin:{os.environ['PATH']}")
        yield members
    finally:
        print(members.shell(1, _JOURNAL))


def login_as_advised(members: Members, home: Path) -> Login:
    """Read ssh's configuration, and follow the advice for an unknown host key."""
    (home / ".ssh").mkdir()
    (home / ".ssh/config").write_text(f"Host n\nHostName {members.address(1)}\nPort {PORT}\n")
    host, file = config.read_host_config("n", port=None, user=None, home=home), home / "known"
    assert (host.host, host.port) == (members.address(1), PORT)
    with pytest.raises(LoginError) as unknown:
        host_keys.select(host, [], file, None)
    (scan,) = re.findall(r"`(ssh-keyscan [^`]+)`", str(unknown.value.args))
    subprocess.run(["sh", "-c", scan], check=True)
    host_key = host_keys.choose_expected(
        Login(host.host, PORT, "root"), host_keys.known_keys(host, file)
    )
    assert host_key.startswith("ecdsa-")
    key = members.lab.private_key.read_text()
    return Login(host.host, PORT, "root", private_key=key, host_key=host_key)


def claim_over_ssh(members: Members, login: Login, scratch: Path) -> None:
    """The first steps of an update: log in, upload with SFTP, claim."""
    answer = probe.attempt(login, "sh -s", command_line.login_script("etcd-node"), scratch)
    assert answer.output.startswith(f"Python {PYTHON} is here"), answer.problem
    file = f"{command_line.DIRECTORY}/etcd-node-etcd-1-root"
    (scratch / "agent").write_bytes(agent_file.agent())
    with client.open_temporary(login) as ssh:
        sftp = ["sftp", "-F", ssh.directory / "config", "-b", "-", "node"]
        subprocess.run(sftp, input=f"put {scratch}/agent {file}\n".encode(), check=True)
    line = (
        f"sh -s -- claim {file} {agent_file.sha256()} --cluster etcd --owner {OWNER}"
        f" --name etcd-1 --address {login.host} --data {members.data_dir}"
    )
    answer = probe.attempt(login, line, command_line.start_script("etcd-node"), scratch)
    assert command_line.has_proof(answer.output), answer.problem


def backup_settings() -> str:
    return json.dumps(
        {
            "schema": 1,
            "stack": OWNER[:8],
            "every": 86400,
            "verify_every": 86400,
            "tick": 3600,
            "rank": 0,
            "voters": 2,
            "root_password_generation": 0,
            "keep": dict.fromkeys(("last", "hourly", "daily", "weekly"), 1),
            "recipients": [],
            "login": {"name": "root", "password": PASSWORD},
            "targets": {"local": {"kind": "directory", "directory": "/srv/other"}},
        }
    )


def test_member_with_the_newest_python_and_openssh(newest: Members, tmp_path: Path) -> None:
    login = login_as_advised(newest, tmp_path)
    claim_over_ssh(newest, login, tmp_path)
    assert f"python{MINOR} " in newest.shell(
        1, "grep -a -m 1 ^'run_with ' /usr/local/sbin/etcd-node"
    )
    newest.put_binary(1)
    newest.put_certificate(1)
    newest.put_config(1)
    newest.prepare(2)
    in_parallel(lambda seq: newest.join(seq, founders=newest.seqs), newest.seqs)
    assert newest.access(1).stderr == ""
    assert newest.is_healthy()
    assert newest.run(1, "backup-config", stdin=backup_settings()).stderr == ""
    assert newest.run(1, "backup").stderr == ""
    assert f"-{OWNER[:8]}" in newest.shell(1, "ls -R /srv/other")
    assert "etcd_node_" in newest.run(1, "metrics").stdout

    # As `etcd-cluster status` does.
    line, agent = command_line.with_loader(["facts", "--cluster", "etcd"])
    status, facts, errors = client.run_once(login, line, agent, 60)
    assert (status, errors) == (0, "")
    assert json.loads(facts.splitlines()[-1])["unit"] == "active"

    # The messages of ssh that are parsed: a changed host key, and a refused login.
    subprocess.run(["ssh-keygen", "-q", "-t", "ecdsa", "-N", "", "-f", tmp_path / "k"], check=True)
    other = " ".join((tmp_path / "k.pub").read_text().split()[:2])
    assert probe.attempt(replace(login, host_key=other), "true", "", tmp_path).mismatch
    wrong = replace(login, private_key=(tmp_path / "k").read_text())
    assert trial.narrow_keys(replace(wrong, alternatives=(login,))) == login
    with pytest.raises(LoginError, match="refuses every key"):
        trial.accepted_login(wrong, [])

    assert newest.rollout(1).stderr == ""
    assert newest.uninstall(1, "--remove-data").stderr == ""


def test_etcd_starts_after_user_namespaces_were_turned_off(three: Members) -> None:
    # The real setting is the host's too.
    three.shell(3, f"echo 0 >/run/zero && mount --bind /run/zero {_LIMIT}")
    try:
        assert "4294967295" not in three.shell(3, f"cat /proc/{three.pid(3)}/uid_map")
        three.shell(3, "systemctl restart etcd")
        assert three.shell(3, f"cat /proc/{three.pid(3)}/uid_map").endswith("4294967295")
        assert json.loads(three.run(3, "facts").stdout)["drop_ins"] == []
        assert "no restart" in three.rollout(3).stdout
    finally:
        drop_ins = "/run/systemd/system/etcd.service.d"
        three.shell(3, f"umount {_LIMIT}; rm -rf /run/zero {drop_ins}; systemctl daemon-reload")


def test_preflight_warns_of_dropped_packets_only(three: Members) -> None:
    three.lab.cut(three.node(1), three.node(4))
    # No etcd runs on the fourth and the fifth node.
    peers = ",".join(f"etcd-{seq}=https://{three.address(seq)}:2380" for seq in (2, 4, 5))
    status, output = three.preflight("--peers", peers)
    three.lab.heal(three.node(1))
    assert status == 0, output
    assert re.findall(r"(etcd-\d) at \S+ port (\d+)", output) == [
        ("etcd-4", "2380"),
        ("etcd-4", "2379"),
    ]


def test_new_certificate_waits_for_members_whose_clocks_are_behind(
    three: Members, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Ahead:
        """Certificates of the tests begin a minute ago."""

        @staticmethod
        def now(zone):
            return datetime.now(zone) + timedelta(seconds=63)

    # All nodes have one clock, so the node's own wait is taken out.
    inject = "from etcd_component.agent.pki import certificate_trial as it; it.await_validity = id"
    three.send_program(1, program(inject))
    before = three.serial(1)
    monkeypatch.setattr(authority, "datetime", Ahead)
    three.put_certificate(1)
    assert three.serial(1) != before
