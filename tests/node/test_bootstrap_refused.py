"""Only the join that Pulumi runs may start an etcd that can bootstrap a cluster."""

from __future__ import annotations

import pytest

from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import Members, credentials, killed_at, program

START = "timeout 20 systemctl start etcd"
LINK = "mkdir -p /opt/etcd/clusters && ln -sfn ../versions/3.6.16 /opt/etcd/clusters/etcd"


def membership_lines(members: Members, seq: int) -> list[str]:
    result = members.shell(seq, "grep '^initial-cluster' /etc/etcd/etcd/etcd.yaml")
    return result.splitlines()


def lines_without_bootstrap(members: Members, seq: int) -> list[str]:
    instance = members.instance(seq)
    return [
        "initial-cluster-state: existing",
        f"initial-cluster: {instance.name}={instance.peer_url}",
    ]


def assert_start_does_not_bootstrap(members: Members, seq: int) -> None:
    """Start etcd as a person or a reboot does."""
    assert members.shell(seq, f"{START} && echo started", check=False) == ""
    members.shell(seq, "systemctl stop etcd; systemctl reset-failed etcd", check=False)
    assert members.shell(seq, "ls /data/etcd/member/wal 2>/dev/null", check=False) == ""


@pytest.mark.slow
def test_instance_cannot_bootstrap_before_its_join_or_after_a_killed_one(cluster: Cluster) -> None:
    single = cluster(1)
    single.prepare(1)
    single.shell(
        1, "mkdir -p /opt/etcd/clusters && ln -sfn ../versions/3.6.16 /opt/etcd/clusters/etcd"
    )
    assert membership_lines(single, 1) == lines_without_bootstrap(single, 1)
    assert_start_does_not_bootstrap(single, 1)
    # Neither a changed setting nor a rollout starts it.
    single.change(heartbeat_interval=200)
    assert not single.has_process(1)
    refused = single.rollout(1, check=False)
    assert refused.returncode == 1
    assert "etcd-1 has not joined cluster etcd; etcd was not started" in refused.stderr
    assert not single.has_process(1)

    single.send_program(
        1, program(killed_at("process.run", r"systemctl.*\bstart\b.*etcd\.service"))
    )
    assert single.join(1, founders=[1], check=False).returncode != 0
    single.send_program(1)
    assert membership_lines(single, 1)[0] == "initial-cluster-state: new"
    assert_start_does_not_bootstrap(single, 1)
    assert "only `pulumi up` may let it bootstrap" in single.shell(1, "journalctl -u etcd -o cat")
    assert membership_lines(single, 1) == lines_without_bootstrap(single, 1)
    # The next run of the join may bootstrap again.
    single.join(1, founders=[1])
    assert single.roles() == {"etcd-1": "voter"}
    assert membership_lines(single, 1) == lines_without_bootstrap(single, 1)


@pytest.mark.slow
def test_member_starts_neither_before_its_join_nor_after_it_left(
    cluster: Cluster,
) -> None:
    three = cluster(3).bootstrap([1, 2], access=True)
    # The node may reboot between claim and join.
    three.shell(3, LINK)
    assert_start_does_not_bootstrap(three, 3)
    three.join(3, founders=[1, 2])
    eventually("all members are healthy", three.is_healthy)

    # Its deletion is interrupted, and the inventory has the instance again.
    three.put(1, "/a", "b")
    cluster_id = three.cluster_ids()
    three.leave(3)
    assert membership_lines(three, 3) == lines_without_bootstrap(three, 3)
    three.change(heartbeat_interval=200)
    assert not three.has_process(3)
    for data in ("kept", "lost"):
        if data == "lost":
            three.shell(3, "rm -rf /data/etcd/member")
            assert_start_does_not_bootstrap(three, 3)
        refused = three.rollout(3, check=False)
        assert refused.returncode == 1
        assert "etcd-3 has left its cluster; etcd was not started" in refused.stderr
        assert "raise etcd_rejoin on its host" in refused.stderr
        three.put_binary(3)
        assert not three.has_process(3)
    three.shell(3, "mkdir -p /data/etcd/member/wal && touch /data/etcd/member/wal/old")

    # Pulumi updates the member, which passes no founders.
    options = ("--version", three.version, "--peers", three.urls([1, 2]), "--rejoin", "1")
    output = three.run(3, "join", *options, stdin=credentials()).stdout
    assert "its former data is kept in /data/etcd/member.left-" in output
    assert "joined the cluster" in output
    assert "no restart" in three.rollout(3).stdout
    assert three.is_healthy()
    assert three.cluster_ids() == cluster_id
    assert three.get(3, "/a") == "b"


def test_founder_that_left_cannot_bootstrap_again(cluster: Cluster) -> None:
    two = cluster(2, waits={"peers": 2, "gate": 2}).bootstrap()
    two.leave(2)
    two.shell(1, "systemctl stop etcd")
    refused = two.join(2, founders=[1, 2], check=False)
    assert refused.returncode == 1
    assert "etcd-2 has left cluster etcd, and no other member answers" in refused.stderr
    assert "It must not bootstrap the cluster again" in refused.stderr
    assert not two.has_process(2)
