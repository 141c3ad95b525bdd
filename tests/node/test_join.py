"""Bootstrap, join and rejoin, and the cases in which they are refused."""

from __future__ import annotations

import pytest

from dev.clients.writer import Writer
from dev.lab import Lab
from dev.waiting import eventually
from tests.node.conftest import Cluster
from tests.node.members import SHORT_WAITS, Members, credentials, in_parallel

VOTERS = {"etcd-1": "voter", "etcd-2": "voter", "etcd-3": "voter"}
NO_WAIT_FOR_PEERS = {**SHORT_WAITS, "peers": 1}


def prepared(members: Members) -> Members:
    members.prepare_all()
    return members


# ---- bootstrap


def test_single_member_bootstraps_only_once(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    process = single.pid(1)

    assert "runs, voter" in single.join(1, founders=[1]).stdout
    assert "runs, voter" in single.run(1, "join", stdin=credentials()).stdout
    assert single.pid(1) == process

    single.wipe(1)
    single.waits = NO_WAIT_FOR_PEERS
    refused = single.join(1, founders=[1], check=False)

    assert refused.returncode == 1
    assert "and it was the only member. Restore a backup with etcd_restore" in refused.stderr
    assert not single.is_active(1)


@pytest.mark.slow
def test_founder_waits_for_the_other_founders(cluster: Cluster) -> None:
    """The timeout is long here. By default it is short, as founders may start one by one."""
    three = prepared(cluster(3, waits={"founders": 60}))
    first = three.begin_join(1, founders=three.seqs)
    eventually("the first founder has started", lambda: three.has_process(1))
    three.shell(1, "sleep 5.5")
    in_parallel(lambda seq: three.join(seq, founders=three.seqs), [2, 3])
    output, _ = first.communicate()

    assert first.returncode == 0
    assert "waiting for the other members" in output
    assert f"etcd-3 at {three.instance(3).peer_url}: not-running" in output
    assert "bootstrapped the cluster with 2 other members; runs, voter" in output
    assert three.roles() == VOTERS


@pytest.mark.slow
def test_founders_can_start_one_after_another(cluster: Cluster) -> None:
    """As with `pulumi up --parallel 1`, where no step begins before the last one is done."""
    three = prepared(cluster(3))
    first = three.join(1, founders=three.seqs)
    assert "etcd-1: started as a founder; etcd-2, etcd-3 have not begun yet" in first.stdout
    process = three.pid(1)
    # A second run has the same result and does not restart etcd.
    again = three.join(1, founders=three.seqs)
    assert "etcd-1: started as a founder; etcd-2, etcd-3 have not begun yet" in again.stdout
    assert three.pid(1) == process
    assert "bootstrapped the cluster" in three.join(2, founders=three.seqs).stdout
    assert "joined the cluster; runs, voter" in three.join(3, founders=three.seqs).stdout
    assert three.roles() == VOTERS
    assert len(three.cluster_ids()) == 1
    assert initial_state(three, 1) == "new"

    assert "no restart" in three.rollout(1).stdout
    assert three.pid(1) == process
    assert [initial_state(three, seq) for seq in three.seqs] == ["existing"] * 3


def test_first_founder_cannot_bootstrap_again_after_data_loss(cluster: Cluster) -> None:
    three = prepared(cluster(3, waits={"peers": SHORT_WAITS["peers"]}))
    three.join(1, founders=three.seqs)
    # The node reboots with its data before another founder has started.
    three.shell(1, "systemctl stop etcd; systemctl start --no-block etcd")
    eventually("etcd starts", lambda: three.has_process(1))
    # Now the data is lost.
    three.wipe(1)
    three.shell(1, "timeout 10 systemctl start etcd; systemctl stop etcd", check=False)
    assert three.shell(1, "ls /data/etcd/member/wal 2>/dev/null", check=False) == ""
    refused = three.join(1, founders=three.seqs, check=False)
    assert refused.returncode == 1
    assert "it started as a founder before" in refused.stderr
    assert not three.has_process(1)
    # The others can form the cluster, and then it joins them.
    in_parallel(lambda seq: three.join(seq, founders=three.seqs), [2, 3])
    eventually("both see each other", lambda: len(three.roles(2)) == 3)
    assert "joined the cluster" in three.join(1, founders=three.seqs).stdout
    assert three.roles() == VOTERS


@pytest.mark.slow
def test_instance_that_is_no_founder_waits_for_the_founders(cluster: Cluster) -> None:
    three = prepared(cluster(3))
    three.join(1, founders=[1, 2])
    third = three.begin_join(3, founders=[1, 2])
    three.shell(3, "sleep 2")
    assert not three.has_process(3)
    three.join(2, founders=[1, 2])
    output, _ = third.communicate()
    assert third.returncode == 0, output
    assert "joined the cluster; runs, voter" in output
    assert three.roles() == VOTERS


def initial_state(members: Members, seq: int) -> str:
    text = members.shell(seq, "grep '^initial-cluster-state' /etc/etcd/etcd/etcd.yaml")
    return text.partition(": ")[2]


@pytest.mark.slow
def test_refused_or_killed_bootstrap_is_completed_by_the_next_run(
    cluster: Cluster, nodes: Lab
) -> None:
    three = prepared(cluster(3))
    # Drop packets, as a firewall does. A refused connection would mean that etcd does not run.
    nodes.cut(12, 10)
    refused = three.join(1, founders=three.seqs, check=False)

    assert refused.returncode == 1
    assert "cannot bootstrap the cluster while these members do not answer" in refused.stderr
    assert f"etcd-3 at {three.instance(3).peer_url}: unreachable" in refused.stderr
    assert not three.has_process(1)
    nodes.heal(12)

    running = three.begin_join(1, founders=three.seqs)
    eventually("etcd has started", lambda: three.has_process(1))
    three.kill_program(1, "join")
    running.communicate()

    in_parallel(lambda seq: three.join(seq, founders=three.seqs), three.seqs)
    assert three.roles() == VOTERS


# ---- no second bootstrap


def test_added_instance_never_bootstraps_even_if_no_peer_runs(cluster: Cluster) -> None:
    two = prepared(cluster(2, waits=NO_WAIT_FOR_PEERS))
    refused = two.join(2, founders=[1], check=False)

    assert refused.returncode == 1
    assert "not one of the founders" in refused.stderr
    assert "must not bootstrap a second cluster" in refused.stderr
    assert f"etcd-1 at {two.instance(1).peer_url}: not-running" in refused.stderr
    assert not two.has_process(2)


def test_no_bootstrap_by_an_update_without_credentials_or_over_foreign_data(
    cluster: Cluster,
) -> None:
    single = prepared(cluster(1, waits=NO_WAIT_FOR_PEERS))
    refused = single.run(1, "join", stdin=credentials(), check=False)

    assert refused.returncode == 1
    assert "must not bootstrap a second cluster" in refused.stderr
    assert not single.has_process(1)

    refused = single.run(1, "join", check=False)

    assert refused.returncode == 1
    assert "credentials are missing on standard input" in refused.stderr

    single.shell(1, "mkdir -p /data/etcd/member/wal && touch /data/etcd/member/wal/0.wal")
    refused = single.join(1, founders=[1], check=False)

    assert refused.returncode == 1
    assert "that etcd-node did not create" in refused.stderr
    assert not single.has_process(1)


def assert_does_not_start_by_itself(three: Members) -> None:
    """As after a boot without the data disk."""
    three.shell(3, "systemctl restart etcd", check=False)
    eventually(
        "etcd refuses to start",
        lambda: "cannot fetch cluster info" in three.shell(3, "journalctl -u etcd"),
    )
    assert three.shell(3, "ls -A /data/etcd/member/wal 2>/dev/null", check=False) == ""
    assert "etcd is not started without its data" in three.shell(3, "journalctl -u etcd")
    three.shell(3, "systemctl stop etcd; journalctl --rotate -q; journalctl --vacuum-time=1s -q")


@pytest.mark.slow
def test_wiped_member_neither_starts_nor_bootstraps_without_the_others(
    cluster: Cluster, nodes: Lab
) -> None:
    three = cluster(3).bootstrap()
    assert three.roles() == VOTERS
    assert len(three.cluster_ids()) == 1
    three.wipe(3)
    three.waits = NO_WAIT_FOR_PEERS

    nodes.cut(12, peers=True)
    refused = three.join(3, "--rejoin", "1", founders=three.seqs, check=False)
    nodes.heal(12)

    assert refused.returncode == 1
    assert f"etcd-1 at {three.instance(1).peer_url}: unreachable" in refused.stderr
    assert not three.is_active(3)
    assert three.roles() == VOTERS
    assert_does_not_start_by_itself(three)

    three.wipe(3)
    in_parallel(three.stop, [1, 2])
    refused = three.join(3, founders=three.seqs, check=False)

    assert refused.returncode == 1
    assert "has lost its data" in refused.stderr
    assert "must not bootstrap the cluster again" in refused.stderr
    assert not three.is_active(3)
    assert three.shell(3, "ls -A /data/etcd") in {"", ".etcd-node"}
    assert_does_not_start_by_itself(three)

    three.waits = {}
    in_parallel(three.join, [1, 2])
    assert three.roles() == VOTERS


# ---- members that were wiped or removed


@pytest.mark.slow
def test_wiped_member_rejoins_only_with_etcd_rejoin(cluster: Cluster) -> None:
    three = cluster(3).bootstrap(access=True)
    three.put(1, "kept", "yes")
    former = three.member_id(3)
    three.wipe(3)
    refused = three.join(3, founders=three.seqs, check=False)

    assert refused.returncode == 1
    assert f"it is member {int(former):x} of the cluster" in refused.stderr
    assert "set etcd_rejoin on this host to 1" in refused.stderr
    assert three.member_id(3) == former
    assert not three.is_active(3)

    done = three.join(3, "--rejoin", "1", founders=three.seqs)
    assert "runs, voter" in done.stdout
    assert three.roles() == VOTERS
    assert three.member_id(3) != former
    assert three.get(3, "kept") == "yes"

    # The same number in the inventory does not allow another rejoin after the next data loss.
    three.wipe(3)
    again = three.join(3, "--rejoin", "1", founders=three.seqs, check=False)
    assert again.returncode == 1
    assert "set etcd_rejoin on this host to 2" in again.stderr


@pytest.mark.slow
def test_manually_removed_member_stays_down_until_its_data_is_deleted(cluster: Cluster) -> None:
    three = cluster(3).bootstrap()
    three.remove_by_hand(3)
    refused = three.join(3, founders=three.seqs, check=False)

    assert refused.returncode == 1
    assert "was removed from its cluster" in refused.stderr
    assert three.shell(3, "sleep 3; systemctl is-active etcd", check=False) == "inactive"
    refused = three.rollout(3, check=False)
    assert refused.returncode == 1
    assert "was removed from its cluster" in refused.stderr

    three.shell(3, "rm -rf /data/etcd/member")
    assert "joined the cluster" in three.join(3, founders=three.seqs).stdout
    assert three.roles() == VOTERS


# ---- join


@pytest.mark.slow
def test_two_instances_join_a_single_member_without_lost_writes(cluster: Cluster) -> None:
    """etcd accepts one learner at a time, so one of the two has to wait.

    It must not try: etcd stores rejected members, and 3.7 connects to them after a restart.
    """
    three = prepared(cluster(3, version="3.7.5"))
    three.join(1, founders=[1])
    with Writer(three.client(1)) as writer:
        in_parallel(lambda seq: three.join(seq, founders=[1]), [2, 3])

    assert three.roles() == VOTERS
    assert "too many learner" not in three.shell(1, "journalctl -q -u etcd -o cat")
    assert not writer.failed
    assert not writer.lost()


@pytest.mark.slow
def test_join_right_after_bootstrap_waits_until_etcd_accepts_it(cluster: Cluster) -> None:
    """etcd refuses new members until its voters have been connected for five seconds."""
    four = prepared(cluster(4))
    # Started afterwards, the join could miss these seconds on a busy machine.
    fourth = four.begin_join(4, founders=[1, 2, 3])
    four.start_founders([1, 2, 3])
    output, _ = fourth.communicate()

    assert fourth.returncode == 0, output
    assert "waiting; etcd reports: etcdserver: unhealthy cluster" in output
    assert four.roles() == {**VOTERS, "etcd-4": "voter"}


def test_interrupted_join_is_continued(cluster: Cluster) -> None:
    two = prepared(cluster(2))
    two.join(1, founders=[1])
    body = {"peerURLs": [two.instance(2).peer_url], "isLearner": True}
    added = two.call(1, "cluster/member/add", body)["member"]["ID"]

    two.join(2, founders=[1])
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "voter"}
    assert two.member_id(2) == added


def test_learner_joins_with_the_right_password_and_is_promoted_on_request(cluster: Cluster) -> None:
    """Cover also an interruption between the start and the promotion."""
    two = prepared(cluster(2, learners=frozenset({2})))
    two.join(1, founders=[1])
    two.access(1)
    refused = two.join(2, founders=[1], password="wrong", check=False)
    assert refused.returncode == 1
    assert "etcd rejects root's password" in refused.stderr
    assert "wrong" not in refused.stderr + refused.stdout
    assert two.roles() == {"etcd-1": "voter"}

    assert "runs, learner" in two.join(2, founders=[1]).stdout
    assert "runs, learner" in two.join(2, founders=[1]).stdout
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "learner"}
    process = two.pid(2)

    two.learners = frozenset()
    two.put_config(2)
    # The update of a member passes neither peers nor founders.
    assert "runs, voter" in two.run(2, "join", stdin=credentials()).stdout
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "voter"}
    assert two.pid(2) != process, "it restarts with its real client URL"
