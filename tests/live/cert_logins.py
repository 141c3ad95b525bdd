"""A cluster with logins by certificate, and checks of what each of its clients may do."""

import base64
import itertools
import re

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.nodes.inspection import FIRST, shell
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import ApiError
from tests.live.conftest import inventory

TOOL = {"kind": "generic", "prefix": "/tool/", "login": "certificate"}
CLIENTS = {
    "pg-main": {"kind": "patroni", "prefix": "/pg/main/"},
    "vip-main": {"kind": "vip-manager", "prefix": "/pg/main/"},
    "apisix": {"kind": "generic", "prefix": "/apisix"},
    "milvus": {"kind": "generic", "prefix": "by-dev/"},
    "both": {"kind": "generic", "roles": ["apisix", "milvus"]},
}
KEYS = {
    "pg-main": "/pg/main/leader",
    "vip-main": "/pg/main/leader",
    "apisix": "/apisix",
    "milvus": "by-dev/meta",
    "both": "by-dev/meta",
}
NAMESAKES = {name: {"roles": ["root"]} for name in ("etcd-1", "etcd-client", "monitoring")}
"""Users that have the common names which an ordinary CA gives to other certificates."""


@pytest.fixture
def client_of(etcdctl, tmp_path):
    """Makes a client from the present files of a declared one."""
    numbers = itertools.count()

    def make(stack, name):
        directory = tmp_path / f"{name}-{next(numbers)}"
        stack.client(name, directory)
        return EtcdctlClient(stack.shell_variables(f". {directory}/etcdctl.env"), etcdctl)

    return make


def with_pair(client, directory, certificate, key):
    directory.mkdir(mode=0o700)
    files = {"ETCDCTL_CERT": certificate, "ETCDCTL_KEY": key}
    for name, text in files.items():
        (directory / name).write_text(text)
    paths = {name: str(directory / name) for name in files}
    return EtcdctlClient(client.environment | paths, client.program)


def assert_is_no_login(client, key):
    """Its certificate connects, but alone it gets nothing, by gRPC or through the gateway."""
    for argv in (("get", key), ("put", key, "1"), ("user", "list")):
        done = client.run(*argv, ETCDCTL_USER=None, ETCDCTL_PASSWORD=None)
        assert re.search("permission denied|user name (is empty|not found)", done.stderr), done
    with pytest.raises(ApiError, match=r"permission denied|user name is empty|CommonName"):
        gateway(client).call("kv/range", {"key": encoded(key)})


def assert_has_no_rights(client, root):
    """Of what etcd allows a certificate without a name, nothing reaches a key or a member."""
    lease = root("lease", "grant", "600").split()[1]
    root("put", "/leased", "1", "--lease", lease)
    (member,) = root.members().values()
    empty = root("lease", "grant", "600").split()[1]
    alone = {"ETCDCTL_USER": None, "ETCDCTL_PASSWORD": None}
    # SECURITY.md lists these.
    for line in (
        "member list",
        f"lease timetolive {lease}",
        f"lease keep-alive --once {empty}",
        f"lease revoke {empty}",
    ):
        assert client.run(*line.split(), **alone).returncode == 0, line
    for line in (
        f"lease revoke {lease}",
        f"lease timetolive {lease} --keys",
        f"member remove {member['ID']:x}",
        "watch /leased",
        "compact 2",
        "defrag",
        "auth disable",
    ):
        done = client.run(*line.split(), **alone)
        assert re.search("permission denied|user name is empty", done.stderr), done


def assert_cannot_connect(client, **variables):
    done = client.run("get", "/tool/a", "--command-timeout=2s", **variables)
    assert "deadline exceeded" in done.stderr


def gateway(client):
    return Connection(client.endpoints[0], client.context())


def encoded(key):
    return base64.b64encode(key.encode()).decode()


def assert_needs_its_password(client, key):
    client("get", key)
    user, password = (client.environment[f"ETCDCTL_{each}"] for each in ("USER", "PASSWORD"))
    token = gateway(client).log_in({"name": user, "password": password})
    assert "header" in gateway(client).call("kv/range", {"key": encoded(key)}, token)
    assert_is_no_login(client, key)


def assert_only_the_tool_logs_in(nodes, stack, root, client_of, directory):
    tool = client_of(stack, "tool")
    assert "ETCDCTL_USER" not in tool.environment
    tool("put", "/tool/a", "1")
    assert "permission denied" in tool.run("get", "/pg/main/leader").stderr
    for name, key in KEYS.items():
        assert_needs_its_password(client_of(stack, name), key)
    assert_needs_its_password(root, "/tool/a")
    member = (shell(nodes, FIRST, f"cat /etc/etcd/etcd/pki/server.{e}") for e in ("crt", "key"))
    assert_is_no_login(with_pair(root, directory / "member", *member), "/tool/a")
    scraper = stack.output("monitoring")
    monitor = with_pair(root, directory / "monitor", scraper["cert"], scraper["key"])
    assert_is_no_login(monitor, "/tool/a")
    assert b"etcd_server_has_leader 1" in gateway(monitor).get("/metrics")
    assert_has_no_rights(monitor, root)
    with pytest.raises(ApiError):
        Connection(f"https://{nodes.address(0)}:2380", tool.context()).get("/members")
    assert stack.status().status == 0
    return tool


def mixed_cluster(nodes, **variables):
    access = {"etcd_clients": CLIENTS | {"tool": TOOL}, "etcd_users": NAMESAKES}
    return inventory(nodes, 1, etcd_cert_logins=True, **access, **variables)
