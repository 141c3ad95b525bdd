"""Patroni and vip-manager with the client files of the stack, while etcd changes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from dev.lab import Lab
from tests.live.cluster import EtcdctlClient
from tests.live.conftest import Connect, inventory
from tests.live.postgres import CERTIFICATES, NUMBERS, VIP_CERTIFICATES, Pair
from tests.live.stack import Project, Stack

CLIENTS = {
    "pg-main": {"kind": "patroni", "prefix": "/pg/main/"},
    "vip-main": {"kind": "vip-manager", "prefix": "/pg/main/"},
}
NEXT = {"pg-next": {"kind": "patroni", "prefix": "/pg/main/"}}
KEY = "/pg/main/leader"


@pytest.fixture
def pair(nodes: Lab) -> Iterator[Pair]:
    """Two more nodes with PostgreSQL, Patroni and vip-manager, not yet configured."""
    try:
        nodes.up_with_postgres(*NUMBERS)
        yield Pair(nodes)
    finally:
        for number in NUMBERS:
            nodes.remove(number)


def test_patroni_keeps_its_leader_during_all_changes_of_etcd(
    pair: Pair, nodes: Lab, project: Project, connect: Connect, tmp_path: Path
) -> None:
    stack = project.stack(inventory(nodes, 3, etcd_clients=CLIENTS))
    stack.up()
    install_client_files(stack, pair, "pg-main", tmp_path)
    pair.start()
    first, second = leader_and_replica(pair)
    pair.wait_for_vip_on(first)
    pair.sql("create table kept (text text); insert into kept values ('from the beginning')")

    switch_over(pair, first, second)
    fail_over(pair, second, first)
    lease = leader_key_revision(connect(stack))

    with pair.without_failover("an upgrade of etcd"):
        stack.edit(etcd_version="3.7.3", etcd_snapshot_count=20000)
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


def switch_over(pair: Pair, leader: str, candidate: str) -> None:
    """Switch over to the candidate, which also takes the virtual IP."""
    pair.assert_replicating(leader)
    pair.patronictl("switchover", "--leader", leader, "--candidate", candidate, "--force")
    pair.wait_until(lambda: pair.leader == candidate, f"switchover to {candidate}")
    pair.wait_for_vip_on(candidate)


def fail_over(pair: Pair, leader: str, replica: str) -> None:
    """Kill the leader's node: the replica takes over with the virtual IP, and the node returns."""
    pair.assert_replicating(leader)
    pair.lab.kill(leader)
    seconds = pair.wait_until(lambda: pair.leader == replica, f"failover to {replica}")
    print(f"{replica} led {seconds:.0f} s after {leader} had died")
    pair.wait_for_vip_on(replica)
    pair.lab.start(leader)
    pair.assert_replicating(replica)


def restore_etcd(stack: Stack, pair: Pair) -> None:
    """Restore etcd from a backup; Patroni elects a leader again without help."""
    stack.edit(etcd_backup=True)
    stack.up()
    stack.action("backup")
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    stack.up()
    seconds = pair.wait_until(
        lambda: pair.leader is not None and pair.is_replicating, "leader and replica"
    )
    # The restored keys name a leader too; only a switchover shows that both use etcd again.
    switch_over(pair, *leader_and_replica(pair))
    print(f"{seconds:.0f} s after a restore of etcd Patroni had a leader")


def install_client_files(stack: Stack, pair: Pair, patroni: str, directory: Path) -> None:
    """Write the client files, copy them to the nodes, and reload running programs."""
    stack.client(patroni, directory / patroni, "--at", CERTIFICATES)
    stack.client("vip-main", directory / "vip-main", "--at", VIP_CERTIFICATES)
    pair.install_patroni_files(directory / patroni)
    pair.install_vip_manager_files(directory / "vip-main")


def connect_as(stack: Stack, name: str, directory: Path, client: EtcdctlClient) -> EtcdctlClient:
    """This machine as the client `name`, with its files."""
    stack.client(name, directory)
    return replace(client, environment=stack.shell_variables(f". {directory}/etcdctl.env"))


def leader_and_replica(pair: Pair) -> tuple[str, str]:
    """The names of the leader and the replica."""
    names = {f"node{number}" for number in NUMBERS}
    leader = pair.leader
    assert leader is not None
    (replica,) = names - {leader}
    return leader, replica


def leader_key_revision(client: EtcdctlClient) -> int:
    """The create revision of the leader key, which changes when the lease expires."""
    (key,) = client.json("get", KEY)["kvs"]
    return int(key["create_revision"])
