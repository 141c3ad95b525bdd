"""Nodes whose operating system was reinstalled while the data disk was kept."""

from __future__ import annotations

import pytest

from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import Members, credentials, in_parallel

pytestmark = pytest.mark.slow

# Deletes all files outside of the data directory, and gives the user etcd another ID.
REINSTALL = """
systemctl kill -s KILL etcd; systemctl disable -q --now etcd
rm -rf /etc/etcd /opt/etcd/clusters /etc/systemd/system/etcd* /usr/local/sbin/etcd* /run/etcd-node
systemctl daemon-reload; systemctl reset-failed etcd
userdel etcd
useradd --system --user-group --no-create-home --uid $(($(stat -c %u /data/etcd/member) + 7)) \
  --comment 'etcd (etcd-node)' etcd
true
"""


def reinstall(members: Members, seq: int) -> None:
    members.shell(seq, REINSTALL)


def assert_no_other_instance_or_stack_gets_the_data(three: Members) -> None:
    before = three.shell(3, "stat -c %u /data/etcd/member")
    three.send_program(3)
    location = ("--address", three.address(3), "--data", "/data/etcd")
    for name, owner, holder in (
        ("etcd-4", three.owner, "etcd-3 of cluster etcd."),
        ("etcd-3", "f" * 16, "etcd-3 of cluster etcd of another stack"),
    ):
        refused = three.by_hand(3, "claim", "--owner", owner, "--name", name, *location)
        assert refused.returncode == 1
        assert f"/data/etcd holds the data of {holder}" in refused.stderr
    assert three.shell(3, "stat -c %u /data/etcd/member") == before


@pytest.mark.parametrize("lost", [[3], [1, 3], [1, 2, 3]])
def test_repair_after_reinstallation_starts_members_with_their_old_data(
    three: Members, lost: list[int]
) -> None:
    three.put(1, "/kept", "yes")
    cluster_id = three.cluster_ids()
    ids = [three.member_id(seq) for seq in three.seqs]
    in_parallel(lambda seq: reinstall(three, seq), lost)
    if lost == [3]:
        assert_no_other_instance_or_stack_gets_the_data(three)
    in_parallel(three.prepare, lost)
    # Each member starts with its data, in any order.
    options = ("--repair", "1", "--version", three.version)
    output = in_parallel(lambda seq: three.run(seq, "join", *options, stdin=credentials()), lost)
    assert all("found its own data in /data/etcd" in join.stdout for join in output)
    assert all("runs" in join.stdout for join in output)
    for seq in lost:
        assert "no restart" in three.rollout(seq, "--repair", "1").stdout
        assert three.shell(seq, "find /data/etcd ! -user etcd ! -name .etcd-node") == ""
    eventually("all members are healthy", three.is_healthy)
    assert three.cluster_ids() == cluster_id
    assert [three.member_id(seq) for seq in three.seqs] == ids
    assert three.get(lost[0], "/kept") == "yes"
    for seq in lost:
        # No data was moved aside, and without its data the member could not bootstrap again.
        assert three.shell(seq, "ls -d /data/etcd/member*").split() == ["/data/etcd/member"]
        keys = three.shell(seq, "grep ^initial-cluster /etc/etcd/etcd/etcd.yaml").split()
        assert keys == [
            *("initial-cluster-state:", "existing"),
            *("initial-cluster:", f"etcd-{seq}=https://{three.address(seq)}:2380"),
        ]


def test_claim_is_refused_if_the_data_is_of_a_member_that_left(cluster: Cluster) -> None:
    two = cluster(2).bootstrap()
    two.leave(2)
    two.uninstall(2)
    two.send_program(2)
    refused = two.claim(2, check=False)
    assert refused.returncode == 1
    assert "holds the data of etcd-2 of cluster etcd, which has left the cluster" in refused.stderr
