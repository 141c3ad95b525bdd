"""Nodes with a role or a credential process, which reach mirror and S3 only through a proxy."""

from __future__ import annotations

import contextlib
import ssl
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest

from dev.authority import Authority
from dev.driver.secrets import exposed_secrets
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, processes, shell
from dev.s3_server import REGION, SECRET_KEY, S3Server, versitygw_program
from tests.live.conftest import Connect, inventory
from tests.live.data import keys
from tests.live.hosts import names
from tests.live.status import read_status
from tests.support.servers.cloud import TOKEN, Role, serving
from tests.support.servers.proxy import LOGIN, PASSWORD, ProxyServer, running

pytestmark = pytest.mark.slow

LOGIN_PATH = "inventory.etcd.vars.etcd_proxy_login"
LATEST = {"from": "latest", "number": 1}


@dataclass
class Cloud:
    role: Role
    proxy: ProxyServer
    metadata_url: str
    bucket: dict[str, str]

    def backup(self, command: str = "") -> dict[str, Any]:
        """`etcd_backup` with a credential process, or else with the role."""
        source = {"credentials": "instance_role", "metadata_url": self.metadata_url}
        if command:
            source = {"credentials": "process", "credential_process": command}
        return {"passphrase": False, "targets": {"offsite": self.bucket | source}}


@pytest.fixture
def cloud(lab: Lab, project: Project, tmp_path: Path) -> Iterator[Cloud]:
    s3, role, gateway = S3Server(versitygw_program(), tmp_path), Role(), lab.naming.gateway
    authority, tls = Authority(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    _, certificate, _, key = replace(s3, address=gateway)._certificate(authority)
    tls.load_cert_chain(certificate, key)
    project.secrets.update((TOKEN, SECRET_KEY, PASSWORD))
    with contextlib.ExitStack() as servers:
        s3.start()
        servers.callback(s3.kill)
        s3.create_bucket("backups")
        url = servers.enter_context(serving(role.in_front_of(s3), gateway, tls))
        proxy = servers.enter_context(running(tmp_path, urlsplit(url).port or 0, gateway))
        metadata_url = servers.enter_context(serving(role.metadata, gateway))
        bucket = {"kind": "s3", "url": url, "bucket": "backups", "region": REGION}
        yield Cloud(role, proxy, metadata_url, bucket | {"ca_cert": authority.pem})


@contextlib.contextmanager
def no_direct_way(lab: Lab, count: int, *urls: str) -> Iterator[None]:
    """The firewalls of the first nodes refuse connections to these servers."""
    with contextlib.ExitStack() as rules:
        for node in range(FIRST, FIRST + count):
            iptables = ["ip", "netns", "exec", lab.naming.namespace(node), "iptables", "-w"]
            for url in map(urlsplit, urls):
                rule = f"OUTPUT -p tcp -d {url.hostname} --dport {url.port} -j REJECT".split()
                subprocess.check_call([*iptables, "-I", *rule])
                rules.callback(subprocess.check_call, [*iptables, "-D", *rule])
                probe = (
                    f"import socket; print(socket.socket().connect_ex({url.hostname, url.port}))"
                )
                assert int(shell(lab, node, "python3", stdin=probe)) != 0
        yield


def allow_plain_backups_as_advised(stack: Stack, cloud: Cloud) -> None:
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "add `passphrase: false` to etcd_backup" in " ".join(refused.text.split())
    stack.edit(etcd_backup=cloud.backup())


def test_a_cluster_with_a_role_behind_a_proxy_is_restored_on_new_machines(
    nodes: Lab, project: Project, connect: Connect, cloud: Cloud, tmp_path: Path
) -> None:
    settings = {"etcd_backup": cloud.backup(), "etcd_proxy": cloud.proxy.url}
    servers = nodes.archive_url, cloud.bucket["url"]
    own = ("--s3-credentials", f"cat {tmp_path}/printed")
    stack = project.stack(inventory(nodes, 1, **settings))
    with no_direct_way(nodes, 1, *servers):
        refused = stack.up(check=False).text
        assert "requires a login" in refused
        assert "etcd_proxy_login" in refused
        stack.set_secret(LOGIN_PATH, LOGIN, nested=True)
        cloud.role.missing_for = cloud.role.denied_for = 1
        stack.up()
        connect(stack)("put", "/before", "1")
        cloud.role.generation += 1
        assert "is stored in offsite" in stack.action("backup")
        assert "read by etcd-1" in stack.action("backups")
        (tmp_path / "printed").write_text(cloud.role.printed)
        assert "was restored" in stack.action("backup-verify", *own, "--use-proxy")
        assert read_status(stack).exit == 0
    environment = shell(nodes, FIRST, "cat /proc/$(systemctl show -P MainPID etcd)/environ")
    assert "proxy" not in environment.lower()
    assert exposed_secrets(project) == []

    nodes.kill(FIRST)
    issued = cloud.role.issued
    assert "--s3-credentials" in stack.action("backups", check=False)
    assert " yes " in stack.action("backups", *own)
    assert cloud.role.issued == issued

    nodes.wipe(FIRST)
    nodes.start(FIRST)
    # A stack file of an earlier release lacks `passphrase: false`, which a restore needs too.
    settings["etcd_backup"] = {"targets": cloud.backup()["targets"]}
    stack = project.stack(inventory(nodes, 3, etcd_restore=LATEST, **settings))
    stack.set_secret(LOGIN_PATH, LOGIN, nested=True)
    with no_direct_way(nodes, 3, *servers):
        assert " yes " in stack.action("backups")
        allow_plain_backups_as_advised(stack, cloud)
        cloud.role.missing_for = 3
        assert "unencrypted" not in stack.up().text
    assert keys(connect(stack)) == ["/before"]
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert cloud.metadata_url not in str(cloud.proxy.requests)
    assert exposed_secrets(project) == []


def test_a_command_is_tried_in_the_sandbox_and_no_change_restarts_a_member(
    nodes: Lab, project: Project, connect: Connect, cloud: Cloud
) -> None:
    # Without a login, the proxy would refuse whatever is not exempt.
    exempt = {"etcd_proxy": cloud.proxy.url, "etcd_no_proxy": [nodes.naming.gateway]}
    stack = project.stack(inventory(nodes, 1, etcd_backup=cloud.backup(), **exempt))
    stack.up()
    assert cloud.proxy.requests == []
    connect(stack)("put", "/before", "1")
    before = processes(nodes, 1)

    shell(nodes, FIRST, "umask 077; cat >/root/printed", stdin=cloud.role.printed)
    stack.edit(etcd_backup=cloud.backup("cat /root/printed"))
    assert "sees no home directories" in stack.up(check=False).text
    assert "is stored in offsite" in stack.action("backup")

    shell(nodes, FIRST, "mv /root/printed /etc/printed")
    noisy = "sh -ec 'touch $HOME/cache; cat /etc/printed >&2; cat /etc/printed'"
    stack.edit(etcd_backup=cloud.backup(noisy), etcd_no_proxy=[])
    stack.set_secret(LOGIN_PATH, LOGIN, nested=True)
    with no_direct_way(nodes, 1, cloud.bucket["url"]):
        assert "other hosts are exempt from the proxy" in stack.preview().text
        stack.up()
        assert processes(nodes, 1) == before
        assert stack.preview().changed == {}
        issued = cloud.role.issued
        shell(nodes, FIRST, "systemctl start etcd_backup.service")
        connect(stack)("put", "/after", "1")
        stack.edit(etcd_restore={"from": "latest", "number": 1})
        stack.up()
        assert keys(connect(stack)) == ["/before"]
        assert cloud.role.issued == issued
        assert exposed_secrets(project) == []
        shell(nodes, FIRST, "rm /etc/printed")
        stack.destroy()
