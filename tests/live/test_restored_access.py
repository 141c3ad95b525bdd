"""A restore brings back no user, role or permission that the stack has removed since the backup."""

from __future__ import annotations

import pytest

from dev.nodes.inspection import FIRST, shell
from tests.live.conftest import inventory
from tests.live.patroni_pair import (
    CLIENTS,
    install_client_files,
    leader_and_replica,
    pair,
    same_primary,
)
from tests.live.status import read_status
from tests.live.steps.restored_access import (
    AFTER,
    BEFORE,
    BY_HAND,
    DENIED,
    REJECTED,
    add_by_hand,
    assert_removed,
    words,
    write_as,
)

__all__ = ["pair"]

pytestmark = pytest.mark.slow


def replace_machines(nodes, count):
    for number in range(FIRST, FIRST + count):
        nodes.kill(number)
        nodes.wipe(number)
        nodes.start(number)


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
