"""The agent does not act on the word of one side of a split brain, and a rejoin ends it."""

import pytest

from dev.waiting import eventually
from tests.node.members import in_parallel
from tests.support.clusters.split_brain import restore_by_hand


@pytest.mark.parametrize(
    ("size", "odd"), [(3, [1]), pytest.param(5, [1, 2], marks=pytest.mark.slow)]
)
def test_a_minority_that_was_restored_by_hand_rejoins(cluster, size, odd):
    members = cluster(size).bootstrap()
    members.make_leader(size)

    def split_off(seq):
        own = f"--name etcd-{seq} --initial-advertise-peer-urls {members.instance(seq).peer_url}"
        members.shell(seq, restore_by_hand(f"{own} --initial-cluster {members.urls(odd)}"))

    in_parallel(split_off, odd)
    assert "header" in members.put(1, "key", "of the minority")
    assert "header" in members.put(size, "key", "of the majority")
    members.change(snapshot_count=5000)
    before = members.pids()

    for done in (
        members.rollout(1, check=False),
        members.rollout(size, check=False),
        members.leave(size, check=False),
        members.access(1, check=False),
        members.join(size, "--rejoin", "1", check=False),
        members.by_hand(1, "status"),
    ):
        assert done.returncode == 1, done
        assert "the cluster is split into (etcd-1" in done.stdout + done.stderr
    assert members.pids() == before

    for done in in_parallel(lambda seq: members.join(seq, "--rejoin", "1"), odd):
        assert "THE ONLY COPY" in done.stdout + done.stderr
    eventually("all are one cluster", members.is_healthy)
    assert {members.get(seq, "key") for seq in members.seqs} == {"of the majority"}
    assert members.pids()[len(odd) :] == before[len(odd) :]

    members.stop(1)
    assert "etcd-1 did not answer, so a split brain" in members.access(size).stdout
