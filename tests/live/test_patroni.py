"""Patroni and vip-manager with the client files of the stack, while etcd changes."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.clients.patroni import SHORT_TIMES, Pair
from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.lab.postgres import OLDER_PATRONI
from dev.lab.releases import DEFAULT, OLDEST, PREVIOUS
from dev.nodes.inspection import processes
from tests.live.conftest import Connect, inventory
from tests.live.patroni_operator import UNTOUCHED, Operator, advice_in
from tests.live.patroni_pair import (
    CLIENTS,
    KEY,
    install_client_files,
    leader_and_replica,
    pair,
    same_primary,
    start_cluster_and_pair,
    switch_over,
)
from tests.live.status import read_status

__all__ = ["pair"]

pytestmark = pytest.mark.slow

NEXT = {"pg-next": {"kind": "patroni", "prefix": "/pg/main/"}}


def test_the_primary_outlasts_new_logins_and_a_rolling_restart(
    pair, nodes, project, connect, tmp_path
):
    stack = start_cluster_and_pair(project, pair, tmp_path, **SHORT_TIMES, synchronous_mode=True)
    operator = Operator(stack, pair, connect, tmp_path)
    first, second = leader_and_replica(pair)
    lease, before = leader_key_revision(connect(stack)), processes(nodes, 3)

    with same_primary(pair):
        with pair.without_failover("a second client, and a rolling restart of etcd"):
            edit = operator.changed(password_generation=2)
            second_client, _, _ = operator.refused("the password of pg-main changes", **edit)
            operator.follow(second_client)
            done = operator.up(**operator.removed("pg-main"), etcd_snapshot_count=20000)
        assert operator.passes(advice_in(done, " if it logs in as pg-main"))
        assert UNTOUCHED in done
        assert not set(processes(nodes, 3)) & set(before)
        assert leader_key_revision(connect(stack)) == lease

        _, pause, _ = operator.refused(f"user {operator.client} is removed", **operator.renamed())
        operator.follow(pause)

    (scope,) = read_status(stack).cluster["postgres"]["scopes"]
    assert (scope["leader"], scope["clients"]) == (first, [operator.client])
    switch_over(pair, first, second)
    assert pair.sql("select text, pg_is_in_recovery() from kept") == "from the beginning|f"


def test_patroni_keeps_its_leader_during_all_changes_of_etcd(
    pair: Pair, nodes: Lab, project: Project, connect: Connect, tmp_path: Path
) -> None:
    stack = start_cluster_and_pair(project, pair, tmp_path, {"etcd_version": PREVIOUS})
    first, second = leader_and_replica(pair)
    stack.write(stack.config | {"sshTransport": "openssh"})
    stack.action("switch-transport")
    stack.up()

    switch_over(pair, first, second)
    fail_over(pair, second, first)
    lease = leader_key_revision(connect(stack))

    with pair.without_failover("an upgrade of etcd"):
        stack.edit(etcd_version=DEFAULT, etcd_snapshot_count=20000)
        stack.up()

    login = connect_as(stack, "pg-main", tmp_path / "here", connect(stack))
    assert login("get", KEY, "--print-value-only") == first
    assert "permission denied" in login.run("put", "/pg/other/leader", first).stderr
    with pair.without_failover("a fourth member, a second CA, a second user"):
        config = stack.config
        config["inventory"]["etcd"]["hosts"][nodes.address(3)] = {"etcd_seq": 4}
        stack.write(config)
        stack.edit(etcd_clients=CLIENTS | NEXT, etcd_ca_trusted=[1, 2], etcd_ca_signing=1)
        stack.up()
        install_client_files(stack, pair, "pg-next", tmp_path)

    with pair.without_failover("the second CA signs, the first user goes"):
        stack.edit(etcd_clients={"vip-main": CLIENTS["vip-main"]} | NEXT, etcd_ca_signing=2)
        stack.up()
        install_client_files(stack, pair, "pg-next", tmp_path)
    removed_user = {name: login.environment[name] for name in ("ETCDCTL_USER", "ETCDCTL_PASSWORD")}
    assert "invalid user ID or password" in connect(stack).run("get", KEY, **removed_user).stderr

    with pair.without_failover("the first CA goes"):
        stack.edit(etcd_ca_trusted=[2])
        stack.up()

    # The lease of the leader never expired, or its key would have been created again.
    assert leader_key_revision(connect(stack)) == lease
    pair.wait_for_vip_on(first)
    switch_over(pair, first, second)
    restore_etcd(stack, pair)
    assert pair.sql("select text from kept") == "from the beginning"


def test_an_older_patroni_keeps_its_primary_if_the_advice_is_followed(
    pair: Pair, nodes: Lab, project: Project, connect: Connect, tmp_path: Path
) -> None:
    nodes.add_release(OLDEST)
    stack = project.stack(inventory(nodes, 3, etcd_version=OLDEST, etcd_clients=CLIENTS))
    assert "but first update any Patroni that logs in to 4.1.3" in stack.up().text
    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.install_patroni(OLDER_PATRONI)
    pair.start(**SHORT_TIMES)
    operator = Operator(stack, pair, connect, tmp_path)
    assert "4.1.0" in pair.patronictl("version")

    with same_primary(pair):
        update, _ = operator.refused("Patroni 4.1.0 is too old", etcd_version=PREVIOUS)
        assert "update Patroni to 4.1.3 or newer" in update
        operator.follow(update)
        with pair.without_failover("an upgrade to an etcd with stricter logins"):
            assert UNTOUCHED in operator.up()
        assert "Failed to get list of machines" in list_with_older_patroni(pair)

        pause, _ = operator.refused("none of the endpoints stays", etcd_port=2389)
        assert "does not answer" not in stack.preview(check=False).text
        operator.follow(pause, is_late=True)
        assert "run `patronictl resume`" in operator.output
        operator.renew_vip_manager()


def list_with_older_patroni(pair: Pair) -> str:
    """What `patronictl list` of the former release prints; it tries for ever if it fails."""
    script = (
        "mkdir -p /opt/older && ln -sfn /opt/patroni/other /opt/older/patroni"
        " && PYTHONPATH=/opt/older:/opt/patroni timeout 15"
        " python3 /opt/patroni/bin/patronictl -c /etc/patroni list 2>&1 || :"
    )
    return pair.run_on_both(script)[0]


def fail_over(pair: Pair, leader: str, replica: str) -> None:
    """Kill the leader's node: the replica takes over with the virtual IP, and the node returns."""
    pair.assert_replicating(leader)
    pair.lab.kill(leader)
    pair.eventually(f"failover to {replica}", lambda: pair.leader == replica)
    pair.wait_for_vip_on(replica)
    pair.lab.start(leader)
    pair.assert_replicating(replica)


def restore_etcd(stack: Stack, pair: Pair) -> None:
    """Restore a backup that names another leader; only vip-manager needs help."""
    stack.edit(etcd_backup=True)
    stack.up()
    stack.action("backup")
    switch_over(pair, *leader_and_replica(pair))
    leader, replica = leader_and_replica(pair)
    pair.assert_replicating(leader)
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    pair.patronictl("pause", "--wait")
    with pair.without_failover("a restore"):
        advice = "vip-manager: restart it on each database server if it is older than 5.0"
        assert advice in stack.up().text
        pair.patronictl("resume", "--wait")
        pair.run_on_both("systemctl restart vip-manager")
        pair.wait_for_vip_on(leader)
    switch_over(pair, leader, replica)


def connect_as(stack: Stack, name: str, directory: Path, client: EtcdctlClient) -> EtcdctlClient:
    """Connect from this machine as the client `name`, with its files."""
    stack.client(name, directory)
    return replace(client, environment=stack.shell_variables(f". {directory}/etcdctl.env"))


def leader_key_revision(client: EtcdctlClient) -> int:
    """The create revision of the leader key, which changes when the lease expires."""
    (key,) = client.json("get", KEY)["kvs"]
    return int(key["create_revision"])
