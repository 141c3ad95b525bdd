"""Broken learners, stopped members and alarms do not block the change that repairs them."""

from __future__ import annotations

import re

import pytest

from dev.waiting import eventually
from tests.node.conftest import SUBNET, Cluster
from tests.node.members import PASSWORD, SHORT_WAITS, Members, change, credentials, in_parallel

pytestmark = pytest.mark.slow


def add_unstarted_learner(members: Members, seq: int) -> None:
    """Add a learner that never starts."""
    add_learner(members, members.instance(seq).peer_url)


def add_learner(members: Members, peer_url: str) -> None:
    """Add a learner. etcd accepts it only when its voters have been connected for some seconds."""
    learner = {"peerURLs": [peer_url], "isLearner": True}
    eventually(
        "the learner is added",
        lambda: "member" in members.call(1, "cluster/member/add", learner, members.token(1)),
    )


def test_unstarted_and_stopped_learners_do_not_block_a_rollout(cluster: Cluster) -> None:
    four = cluster(4, waits=SHORT_WAITS).bootstrap([1, 2, 3], access=True)
    add_unstarted_learner(four, 4)
    before = four.pids()
    four.options = {"snapshot-count": 8999}
    four.put_config(1)
    done = four.rollout(1)
    assert "restarted" in done.stdout
    # All instances of the inventory have joined before a rollout, so this one is unmanaged.
    assert "a learner that never started" in done.stdout
    assert "was removed" in done.stdout
    assert four.pid(1) != before[0]
    assert set(four.roles().values()) == {"voter"}
    # The instance can join afterwards, even beside an unmanaged learner.
    add_learner(four, f"https://{SUBNET}.99:2380")
    assert "joined the cluster" in four.join(4, "--learner").stdout

    change(four)
    four.stop(4)
    before = four.pids()
    for seq in (1, 2, 3):
        done = four.rollout(seq)
        assert "restarted" in done.stdout
        assert "warning: etcd-" in done.stdout
        assert "etcd-4 at https://" in done.stdout
    assert all(old != new for old, new in zip(before[:3], four.pids()[:3], strict=True))
    four.shell(4, "systemctl disable -q etcd; rm -rf /data/etcd/member")
    assert "removed from the cluster" in four.leave(4).stdout
    assert len(four.roles()) == 3


def test_a_rejoin_beside_a_learner_waits_for_its_promotion(cluster: Cluster) -> None:
    four = cluster(4, waits={**SHORT_WAITS, "add": 20}).bootstrap([1, 2, 3], access=True)
    four.join(4, "--learner")
    former = four.member_id(3)
    four.wipe(3)
    refused = four.join(3, "--rejoin", "1", check=False)
    assert "set etcd_learner: false" in refused.stderr
    assert four.member_id(3) == former

    in_parallel(lambda seq: four.join(seq, "--rejoin", str(int(seq == 3))), [3, 4])
    assert [*four.roles().values()] == ["voter"] * 4


def test_a_voter_keeps_its_data_until_an_unmanaged_learner_is_removed(cluster: Cluster) -> None:
    four = cluster(4).bootstrap([1, 2, 3], access=True)
    four.join(4, "--learner")
    four.put(1, "kept", "yes")
    former = four.member_id(3)
    four.stop(3)
    four.shell(3, "for log in /data/etcd/member/wal/*.wal; do echo broken >$log; done")
    declared = ",".join(f"etcd-{seq}={four.instance(seq).peer_url}" for seq in (1, 2))
    rejoin = "--rejoin", "1", "--peers", declared
    refused = four.join(3, *rejoin, check=False)
    advice = re.search(r"`(etcdctl member remove \w+)`", refused.stderr)
    assert advice, refused.stderr
    assert (four.member_id(3), four.shell(3, "ls /data/etcd")) == (former, "member")

    four.shell(1, f"{advice[1]} --user root", stdin=f"{PASSWORD}\n")
    assert f"the former member {int(former):x} is removed" in four.join(3, *rejoin).stdout
    assert [*four.roles().values()] == ["voter"] * 3
    assert four.get(3, "kept") == "yes"


def test_stopped_voter_blocks_a_rollout_until_it_leaves(cluster: Cluster) -> None:
    three = cluster(3, waits=SHORT_WAITS).bootstrap(access=True)
    change(three)
    three.stop(3)
    before = three.pid(1)
    refused = three.rollout(1, check=False)
    assert "the cluster could lose its quorum: etcd-3 at" in refused.stderr
    assert three.pid(1) == before
    # The stopped member can leave, which unblocks the rollout.
    assert "removed from the cluster" in three.leave(3).stdout
    assert "restarted" in three.rollout(1).stdout


def test_join_is_refused_while_members_run_different_versions(cluster: Cluster) -> None:
    """A downgrade stopped after one of three members. Then a machine was lost and replaced."""
    four = cluster(4, version="3.7.5").bootstrap([1, 2, 3], access=True)
    four.version = "3.6.16"
    for seq in (1, 2, 3):
        four.put_binary(seq)
        four.put_config(seq)
    four.rollout(1)
    four.wipe(3)
    four.shell(3, "systemctl disable -q etcd")
    lost = f"etcd-3={four.instance(3).peer_url}"
    four.run(1, "remove-member", "--lost", lost, stdin=credentials())
    four.prepare(4)
    for version, other in (("3.6.16", "etcd-2 3.7.5"), ("3.7.5", "etcd-1 3.6.16")):
        four.version = version
        four.put_binary(4)
        refused = four.join(4, check=False)
        assert refused.returncode == 1
        assert "the members run different minor versions" in refused.stderr
        assert other in refused.stderr
        assert len(four.roles()) == 2
    # The fix that the message suggests.
    four.version = "3.6.16"
    four.put_binary(4)
    assert "restarted" in four.rollout(2).stdout
    assert "joined the cluster" in four.join(4).stdout
    assert {four.status(seq)["version"] for seq in (1, 2, 4)} == {"3.6.16"}


def test_unstarted_learner_does_not_block_a_downgrade(cluster: Cluster) -> None:
    """The learner was added during the downgrade and cannot start."""
    three = cluster(3, version="3.7.5").bootstrap([1, 2], access=True)
    three.version = "3.6.16"
    for seq in (1, 2):
        three.put_binary(seq)
        three.put_config(seq)
    three.rollout(1)
    add_unstarted_learner(three, 3)
    three.put_binary(2)
    assert "restarted" in three.rollout(2).stdout
    eventually(
        "both run 3.6", lambda: {three.status(seq)["version"] for seq in (1, 2)} == {"3.6.16"}
    )
    assert set(three.roles().values()) == {"voter"}


# ---- alarms


def test_corrupt_alarm_does_not_block_the_leave_of_the_corrupt_member(cluster: Cluster) -> None:
    three = cluster(3, waits=SHORT_WAITS).bootstrap(access=True)
    alarm = {"action": "ACTIVATE", "memberID": three.member_id(3), "alarm": "CORRUPT"}
    three.call(1, "maintenance/alarm", alarm, three.token(1))
    change(three)
    refused = three.rollout(1, check=False)
    assert "the alarm CORRUPT is raised" in refused.stderr
    assert "removed from the cluster" in three.leave(3).stdout
    assert len(three.roles()) == 2
