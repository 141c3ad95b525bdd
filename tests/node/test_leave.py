"""Leaving a cluster without a loss of quorum or data."""

from __future__ import annotations

import pytest

from dev.lab import Lab
from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import SHORT_WAITS, Members, in_parallel


def has_data(members: Members, seq: int) -> bool:
    return bool(members.shell(seq, "ls /data/etcd/member/wal", check=False))


@pytest.mark.slow
def test_two_of_five_members_leave_at_once(cluster: Cluster) -> None:
    five = cluster(5).bootstrap(access=True)
    five.make_leader(5)
    output = in_parallel(five.leave, [4, 5])

    assert "etcd-4: removed from the cluster" in output[0].stdout
    assert "etcd-5: removed from the cluster" in output[1].stdout
    assert "etcd-5: handed the leadership over" in output[1].stdout
    assert five.roles() == {"etcd-1": "voter", "etcd-2": "voter", "etcd-3": "voter"}
    for seq in (4, 5):
        assert not five.is_active(seq)
        assert five.shell(seq, "systemctl is-enabled etcd", check=False) == "disabled"
        # Only `uninstall` deletes the data.
        assert has_data(five, seq)
    assert "has no member on this machine" in five.leave(5).stdout

    # A stopped member can leave as well; its last known peers remove it.
    five.stop(3)
    assert "etcd-3: removed from the cluster" in five.leave(3).stdout
    assert five.roles() == {"etcd-1": "voter", "etcd-2": "voter"}


@pytest.mark.slow
def test_learner_can_leave_but_not_its_only_voter(cluster: Cluster) -> None:
    two = cluster(2, learners=frozenset({2})).bootstrap([1], access=True)
    two.join(2, founders=[1])
    refused = two.leave(1, check=False)

    assert refused.returncode == 1
    assert "cannot leave" in refused.stderr
    assert two.is_active(1)

    assert "removed" in two.leave(2).stdout
    assert two.roles() == {"etcd-1": "voter"}
    assert not two.is_active(2)


@pytest.mark.slow
def test_last_member_cannot_leave(cluster: Cluster) -> None:
    """Pulumi runs `leave` for the last member only if its resource is replaced or targeted."""
    two = cluster(2).bootstrap()
    assert "removed" in two.leave(2).stdout
    assert two.roles() == {"etcd-1": "voter"}

    # The member knows that its former peer has left.
    refused = two.leave(1, check=False)
    assert refused.returncode == 1
    assert "it is the only member" in refused.stderr
    assert two.is_active(1)
    assert has_data(two, 1)
    two.stop(1)
    assert "it is the only member" in two.leave(1, check=False).stderr
    assert has_data(two, 1)


def test_leave_is_refused_if_the_other_members_would_lose_quorum(three: Members) -> None:
    three.waits = SHORT_WAITS
    three.stop(2)
    refused = three.leave(3, check=False)

    assert refused.returncode == 1
    assert (
        "2 of the 2 remaining voters must be healthy, but only 1 are (unhealthy: etcd-2)"
        in refused.stderr
    )
    assert "Nothing was removed" in refused.stderr
    assert three.is_active(3)
    assert has_data(three, 3)
    assert set(three.roles()) == {"etcd-1", "etcd-2", "etcd-3"}
    three.shell(2, "systemctl start etcd")


@pytest.mark.slow
@pytest.mark.parametrize("running", [True, False])
def test_isolated_member_cannot_leave(three: Members, lab: Lab, running: bool) -> None:
    """An isolated member must not be mistaken for the last one."""
    three.waits = SHORT_WAITS
    if not running:
        three.stop(3)
    lab.cut(12, peers=True)
    refused = three.leave(3, check=False)
    lab.heal(12)

    assert refused.returncode == 1
    assert (
        "no other member answers" in refused.stderr
        or "login as root failed on all members" in refused.stderr
    )
    assert three.is_active(3) is running
    assert has_data(three, 3)
    assert set(three.roles()) == {"etcd-1", "etcd-2", "etcd-3"}
    three.shell(3, "systemctl start etcd")
    eventually("all members are healthy", three.is_healthy)


def test_interrupted_leave_is_completed(three: Members) -> None:
    three.remove_by_hand(3)

    assert "no longer has this member" in three.leave(3).stdout
    assert three.shell(3, "systemctl is-enabled etcd", check=False) == "disabled"
    assert three.roles() == {"etcd-1": "voter", "etcd-2": "voter"}


@pytest.mark.slow
def test_member_without_its_membership_file_can_leave(cluster: Cluster) -> None:
    three = cluster(3).bootstrap(access=True)
    three.stop(2)
    for seq in (2, 3):
        three.shell(seq, "rm /etc/etcd/etcd/membership.yaml")
        assert f"etcd-{seq}: removed from the cluster" in three.leave(seq).stdout
        assert f"etcd-{seq}" not in three.roles()
    assert three.roles() == {"etcd-1": "voter"}
