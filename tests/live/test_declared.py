"""Roles, users and clients match the inventory after edits, kills and member changes."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Callable
from typing import Any

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.driver.run import Outcome
from dev.driver.secrets import files_with, secret_patterns
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import Connect, inventory
from tests.live.hosts import names, write_hosts

pytestmark = pytest.mark.slow

PASSWORD = "pässwörd \"of\" a 'person' $(id) \\ 密码 🔑"
OTHER = "an0ther pässwörd {of} `it` %s"
PATH = "inventory.etcd.vars.etcd_users.app.password"

DECLARED: dict[str, Any] = {
    "etcd_roles": {
        "app": [
            {"permission": "readwrite", "prefix": "/app/"},
            {"permission": "read", "key": "/shared"},
        ],
        "old": [{"permission": "read", "prefix": ""}],
    },
    "etcd_users": {"app": {"roles": ["app"]}, "old": {"roles": ["old"]}},
    "etcd_clients": {
        "pg-main": {"kind": "patroni", "prefix": "/pg/main/"},
        "vip-main": {"kind": "vip-manager", "prefix": "/pg/main/"},
        "tool": {"kind": "generic", "prefix": "/tool/"},
    },
}


class Login:
    """A client with the login of one user."""

    def __init__(self, client: EtcdctlClient, stack: Stack, name: str, password: str = "") -> None:
        self._client = client
        self._name = name
        self._password = password or stack.output("user_passwords")[name]

    def run(self, *argv: str) -> subprocess.CompletedProcess[str]:
        return self._client.run(*argv, ETCDCTL_USER=self._name, ETCDCTL_PASSWORD=self._password)

    def can(self, *argv: str) -> bool:
        result = self.run(*argv)
        denied = "permission denied" in result.stderr
        assert denied or result.returncode == 0, result.stderr
        return not denied

    @property
    def is_rejected(self) -> bool:
        result = self.run("get", "/app/a")
        return "invalid user ID or password" in result.stderr


def changes(preview: Outcome) -> set[tuple[str, str]]:
    """Name and operation of each Command and Stash in a preview."""
    kinds = "command:remote:Command|pulumi:index:Stash"
    operations = re.findall(
        rf"(?:{kinds}): \((\w+)\)\n(?: +\[id=.*\]\n)? +\[urn=.*::(\S+)\]", preview.text
    )
    return {(name, operation) for operation, name in operations}


def test_users_roles_and_clients_match_the_inventory(
    nodes: Lab, project: Project, connect: Connect
) -> None:
    stack = project.stack({"sshUser": "admin"} | inventory(nodes, 3, **DECLARED))
    stack.set_secret(PATH, PASSWORD, nested=True)
    stack.up()
    assert stack.output("user_passwords")["app"] == PASSWORD

    def as_user(name: str, password: str = "") -> Login:
        return Login(connect(stack), stack, name, password)

    assert_declared_permissions(as_user)
    generated = stack.output("user_passwords")["tool"]
    connect(stack)("user", "add", "stranger", "--no-password")
    change_access_in_one_update(stack)
    assert as_user("app", PASSWORD).is_rejected
    assert as_user("tool", generated).is_rejected
    assert as_user("app").can("put", "/application/a", "1")
    assert not as_user("app").can("get", "/app/a")
    # Two users share a prefix, so that clients can switch from one to the other without a gap.
    assert as_user("tool").can("put", "/tool/a", "1")
    assert as_user("next").can("put", "/tool/a", "2")
    users = ["app", "next", "pg-main", "root", "stranger", "tool", "vip-main"]
    assert connect(stack)("user", "list").splitlines() == users

    # After a kill between two users, the next run creates the others. It removes unmanaged users.
    edit(stack, "etcd_users", **{name: {"roles": ["app"]} for name in ("a", "b", "c")})
    stack.edit(etcd_unmanaged_access="remove")
    stack.kill_up_when("Command etcd-user-a created")
    assert "removed unmanaged user stranger" in stack.up().text
    assert as_user("c").can("put", "/application/c", "1")
    assert stack.up().changed == {}
    assert "stranger" not in connect(stack)("user", "list")
    assert files_with(secret_patterns(project.secrets), [project.output_directory]) == []

    lose_the_first_member(nodes, stack, connect)


def assert_declared_permissions(as_user: Callable[[str], Login]) -> None:
    app, patroni, vip = as_user("app"), as_user("pg-main"), as_user("vip-main")
    assert app.can("put", "/app/a", "1")
    assert app.can("get", "/shared")
    assert not app.can("put", "/shared", "1")
    assert not app.can("get", "--prefix", "/")
    assert patroni.can("put", "/pg/main/leader", "one")
    assert not patroni.can("get", "/pg/main2/leader")
    assert vip.can("get", "/pg/main/leader")
    assert not vip.can("get", "/pg/main/config")
    assert not vip.can("put", "/pg/main/leader", "two")
    assert as_user("tool").can("put", "/tool/a", "1")
    assert as_user("old").can("get", "--prefix", "")


def change_access_in_one_update(stack: Stack) -> None:
    """Change a set and a generated password and a role, remove a user and add one."""
    edit(
        stack,
        "etcd_clients",
        tool={"kind": "generic", "prefix": "/tool/", "password_generation": 2},
    )
    edit(stack, "etcd_roles", app=[{"permission": "readwrite", "prefix": "/application/"}])
    edit(stack, "etcd_users", old=None, next={"roles": ["tool"]})
    stack.set_secret(PATH, OTHER, nested=True)
    preview = stack.save_plan()
    assert changes(preview) == {
        ("etcd-role-app", "update"),
        ("etcd-user-app", "update"),
        ("etcd-user-tool", "update"),
        ("etcd-user-next", "create"),
        ("etcd-user-old", "delete"),
        ("etcd-declared", "update"),
        *(("etcd-password-tool-2", "create"), ("etcd-password-tool-1", "delete")),
        *(("etcd-password-next-1", "create"), ("etcd-password-old-1", "delete")),
    }
    assert "--role-grant app readwrite prefix /app/" in preview.text
    assert "--role-grant app readwrite prefix /application/" in preview.text
    output = stack.up().text
    assert (
        "role app: readwrite on /application/... granted, /app/... revoked, /shared revoked"
        in output
    )
    assert "user app: password changed" in output
    assert "user tool: password changed" in output
    assert "warning: unmanaged: user stranger; declare" in output
    assert "- not in the inventory: user stranger;" in stack.status().text


def lose_the_first_member(nodes: Lab, stack: Stack, connect: Connect) -> None:
    """Users and roles survive it, although all were created there."""

    def write(hosts: dict[int, dict[str, object]]) -> None:
        write_hosts(stack, nodes, hosts, **stack.config["inventory"]["etcd"]["vars"])
        stack.write(stack.config | {"sshUser": "admin"})

    password = stack.output("user_passwords")["a"]
    # It is lost while a user is added; the next edit removes a member and two users.
    nodes.kill(FIRST)
    write({1: {"etcd_lost": True}, 2: {}, 3: {}, 4: {}})
    edit(stack, "etcd_users", new={"roles": ["app"]})
    stack.up()
    write({3: {}, 4: {}, 5: {}})
    edit(stack, "etcd_users", next=None, new=None)
    stack.up()
    client = connect(stack)
    client.assert_one_healthy_cluster(*names(3, 4, 5))
    common = ["pg-main", "root", "tool", "vip-main"]
    assert client("user", "list").splitlines() == ["a", "app", "b", "c", *common]
    assert client("role", "list").splitlines() == ["app", "old", *common]
    assert Login(client, stack, "a", password).can("put", "/application/a", "1")

    # Destroy works without quorum, when no member can be removed any more.
    for seq in (4, 5):
        shell(nodes, FIRST + seq - 1, "systemctl stop etcd")
    stack.edit(etcd_safeguard=False)
    stack.up()
    assert stack.destroy().counts["deleted"] > 0


def edit(stack: Stack, variable: str, **entries: Any) -> None:
    """Set entries of a mapping in the inventory; None removes an entry."""
    config = stack.config
    mapping = config["inventory"]["etcd"]["vars"][variable]
    for name, entry in entries.items():
        if entry is None:
            del mapping[name]
        else:
            mapping[name] = entry
    stack.write(config)
