"""A restore brings back no user, role or permission that the stack has removed since the backup."""

from __future__ import annotations

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.data import back_up
from tests.live.patroni_pair import (
    CLIENTS,
    install_client_files,
    leader_and_replica,
    pair,
    same_primary,
)
from tests.live.status import read_status

__all__ = ["pair"]

APP, SECRET = ({"permission": "readwrite", "prefix": each} for each in ("/app/", "/secret/"))
BEFORE = {
    "etcd_backup": True,
    "etcd_roles": {"app": [APP, SECRET], "old": [SECRET]},
    "etcd_users": {name: {"roles": ["app", "old"]} for name in ("app", "old", "remade")},
    "etcd_clients": {"tool": {"kind": "generic", "prefix": "/tool/"}},
}
AFTER = {
    "etcd_backup": True,
    "etcd_roles": {"app": [APP]},
    "etcd_users": {"app": {"roles": ["app"]}},
}
WORKS, DENIED, REJECTED = "", "permission denied", "authentication failed"
BY_HAND = "of-the-lab"


def write_as(client, user, password, key="/app/key"):
    """Return WORKS, DENIED or REJECTED."""
    done = client.run("put", key, "1", ETCDCTL_USER=user, ETCDCTL_PASSWORD=password)
    return done.stderr if done.returncode == 0 else error_in(done.stderr)


def error_in(text):
    return next((each for each in (DENIED, REJECTED) if each in text), text or "no message")


def add_by_hand(client, user, role="app", password=BY_HAND):
    client("user", "add", f"{user}:{password}")
    client("user", "grant-role", user, role)


def words(outcome):
    return " ".join(outcome.text.split())


def replace_machines(nodes, count):
    for number in range(FIRST, FIRST + count):
        nodes.kill(number)
        nodes.wipe(number)
        nodes.start(number)


def assert_removed(client, passwords):
    for user in ("old", "remade", "tool"):
        assert write_as(client, user, passwords[user]) == REJECTED, user
    assert not {"old", "tool"} & {*client("role", "list").split()}
    assert write_as(client, "app", passwords["app"], "/secret/key") == DENIED
    assert write_as(client, "app", passwords["app"]) == WORKS
    assert write_as(client, "stranger", BY_HAND) == WORKS


def test_removed_users_stay_removed_and_unmanaged_ones_stay(nodes, project, connect):
    stack = project.running(inventory(nodes, 1, **BEFORE))
    client, passwords = connect(stack), stack.output("user_passwords")
    add_by_hand(client, "stranger")
    backup = back_up(nodes)
    stack.write(inventory(nodes, 1, **AFTER))
    stack.up()
    add_by_hand(client, "remade")

    stack.edit(etcd_restore={"from": backup, "number": 1})
    previewed = words(stack.save_plan())
    stack.up()

    assert_removed(client, passwords)
    assert write_as(client, "remade", BY_HAND) == WORKS
    assert "Removed again: user old, remade, tool and role old, tool, unless" in previewed


@pytest.mark.slow
def test_new_machines_serve_no_removed_access_at_any_moment(nodes, project, connect, tmp_path):
    """A saved plan makes the removal, and the restore is interrupted once its data is served."""
    stack = project.running(inventory(nodes, 1, **BEFORE))
    client, passwords = connect(stack), stack.output("user_passwords")
    add_by_hand(client, "stranger")
    add_by_hand(client, "pruned")
    client("snapshot", "save", str(tmp_path / "old.db"))
    client("user", "delete", "stranger")
    stack.write(inventory(nodes, 1, **AFTER, etcd_unmanaged_access="remove"))
    stack.save_plan()
    stack.up()
    stack.write(inventory(nodes, 1, **AFTER))
    stack.up()
    replace_machines(nodes, 1)

    stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": 1})
    stack.kill_up_when("restore-switch created")
    assert_removed(client, passwords)
    assert write_as(client, "pruned", BY_HAND) == REJECTED
    stack.up()
    assert_removed(client, passwords)
    assert stack.up().changed == {}


@pytest.mark.slow
def test_patroni_keeps_a_login_whose_name_the_stack_has_removed(
    pair, nodes, project, connect, tmp_path
):
    variables = {"etcd_clients": CLIENTS, "etcd_backup": True}
    users = {name: {"roles": ["root"]} for name in ("former", "legacy")}
    stack = project.running(inventory(nodes, 1, **variables, etcd_users=users))
    client, passwords = connect(stack), stack.output("user_passwords")
    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.start(loop_wait=2)
    client("snapshot", "save", str(tmp_path / "old.db"))
    stack.write(inventory(nodes, 1, **variables, etcd_users={}))
    stack.up()
    client("role", "add", "by-hand")
    client("role", "grant-permission", "by-hand", "readwrite", "/pg/main/", "--prefix")
    add_by_hand(client, "legacy", "by-hand", passwords["legacy"])
    login = f"etcd3: {{username: legacy, password: '{passwords['legacy']}'}}"
    for name in leader_and_replica(pair):
        script = "cat >/etc/patroni/user.yml && systemctl reload patroni"
        shell(nodes, nodes.naming.number(name), script, stdin=login)
    pair.patronictl("pause", "--wait")

    with same_primary(pair):
        # The current keys show that Patroni runs without `former`.
        stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": 1})
        stack.up()
        pair.wait_for_contact()
        assert write_as(client, "former", passwords["former"]) == REJECTED
        assert write_as(client, "legacy", passwords["legacy"]) == DENIED

        # Without them, each of the two may be Patroni's login.
        replace_machines(nodes, 1)
        stack.edit(etcd_restore={"from": str(tmp_path / "old.db"), "number": 2})
        advice = "`etcdctl user delete former` and `etcdctl user delete legacy`"
        assert advice in words(stack.up())
        pair.wait_for_contact()
        assert advice in words(stack.patient.status())

        pair.run_on_both("rm /etc/patroni/user.yml && systemctl reload patroni")
        for _ in range(2):
            pair.wait_for_contact()
        client("user", "delete", "former")
        client("user", "delete", "legacy")
        pair.patronictl("resume", "--wait")
    assert "removed-access" not in {key for _, key in read_status(stack).findings}
