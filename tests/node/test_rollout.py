"""Restarting members one at a time, and only when it is safe."""

from __future__ import annotations

import pytest

from dev import elections
from dev.authority import Authority
from dev.clients.writer import Writer
from dev.lab import Lab
from dev.waiting import eventually
from etcd_component import render
from tests.node.conftest import SUBNET, Cluster
from tests.node.members import SHORT_WAITS, Members, change, in_parallel


def settings(members: Members, seq: int) -> str:
    return members.shell(seq, "cat /etc/etcd/etcd/settings.yaml")


def test_rollout_without_changes_restarts_nothing(three: Members) -> None:
    before = three.pids()
    for seq in three.seqs:
        assert "no restart" in three.rollout(seq).stdout
    assert three.pids() == before


@pytest.mark.slow
def test_renewed_certificate_is_served_without_a_restart(three: Members) -> None:
    before, serial = three.pids(), three.serial(1)
    three.put_certificate(1)

    assert "no restart" in three.rollout(1).stdout
    assert three.serial(1) != serial
    assert three.serial(1, peer=True) == three.serial(1)
    assert three.pids() == before


@pytest.mark.slow
def test_changed_setting_restarts_each_member_once_without_lost_writes(three: Members) -> None:
    before = three.pids()
    three.make_leader(2)
    change(three)
    output = []
    with Writer(three.client()) as writer:
        for seq in three.seqs:
            old = three.pids()
            output.append(three.rollout(seq).stdout)
            new = three.pids()
            assert [index + 1 for index in range(3) if old[index] != new[index]] == [seq]
        after = three.pids()
        for seq in three.seqs:
            assert "no restart" in three.rollout(seq).stdout
    print(f"longest gap {writer.longest_gap():.3f} s of {len(writer.acknowledged)} writes")
    print(f"failed: {writer.failed} {writer.reasons}")

    assert not set(before) & set(after)
    assert three.pids() == after
    assert "took over as leader" in output[1]
    assert "took over as leader" not in output[0]
    assert not writer.lost()
    # An election takes at least its timeout, a transfer of the leadership does not.
    assert writer.longest_gap() < elections.timeout() / 1000


@pytest.mark.slow
def test_rollout_reports_files_that_were_changed_by_hand(three: Members) -> None:
    model, instance = three.model, three.instance(1)
    declared = render.fingerprint(
        render.etcd_config(model, instance),
        render.unit(model, instance),
        three.authority.bundle,
    )
    assert "by hand" not in three.rollout(1, "--to", declared).stdout

    three.shell(1, "echo 'max-txn-ops: 129' >>/etc/etcd/etcd/settings.yaml")
    output = three.rollout(1, "--to", declared).stdout
    three.put_config(1)
    three.rollout(1)
    assert "was changed by hand" in output


# ---- refusals


def assert_restart_is_refused(three: Members, message: str) -> None:
    process = three.pid(1)
    refused = three.rollout(1, check=False)

    assert refused.returncode == 1
    assert "etcd-1 is not restarted because the cluster could lose its quorum" in refused.stderr
    assert message in refused.stderr
    assert three.pid(1) == process


@pytest.mark.slow
def test_nospace_alarm_is_disarmed_for_a_restart_if_all_members_have_room(three: Members) -> None:
    change(three)
    alarm = {"action": "ACTIVATE", "memberID": three.member_id(2), "alarm": "NOSPACE"}
    three.call(1, "maintenance/alarm", alarm, three.token(1))
    printed = three.rollout(1).stdout
    assert "NOSPACE is disarmed" in printed
    assert "etcd-1: restarted" in printed
    assert three.is_healthy()


def test_restart_is_refused_while_a_member_is_down_or_unreachable(three: Members, lab: Lab) -> None:
    three.waits = SHORT_WAITS
    three.make_leader(2)
    change(three)
    message = f"etcd-3 at https://{SUBNET}.12:2379 does not answer"
    three.stop(3)
    assert_restart_is_refused(three, message)

    three.shell(3, "systemctl start etcd")
    lab.cut(12, 10)
    assert_restart_is_refused(three, message)


@pytest.mark.slow
def test_rollout_without_quorum_starts_only_stopped_members(three: Members) -> None:
    """Stopped members start without a health check, else the quorum could never return."""
    three.waits = SHORT_WAITS
    change(three)
    process = three.pid(1)
    in_parallel(three.stop, [2, 3])
    refused = three.rollout(1, check=False)

    assert refused.returncode == 1
    assert "Check the quorum" in refused.stderr
    assert three.pid(1) == process

    three.waits = {}
    assert "etcd-2: restarted" in three.rollout(2).stdout
    assert "etcd-3: restarted" in three.rollout(3).stdout
    assert "etcd-1: restarted" in three.rollout(1).stdout
    assert three.is_healthy()


# ---- broken members


@pytest.mark.slow
def test_stopped_member_starts_as_soon_as_it_gets_a_new_configuration(three: Members) -> None:
    three.stop(3)
    change(three)
    eventually("it is up again", lambda: three.is_active(3))
    process = three.pid(3)

    assert "no restart" in three.rollout(3).stdout
    assert three.pid(3) == process
    for seq in (1, 2):
        assert "restarted" in three.rollout(seq).stdout


@pytest.mark.slow
def test_invalid_setting_affects_only_one_member_and_can_be_reverted(
    three: Members,
) -> None:
    before = three.pids()
    three.change(heartbeat_interval=900)
    refused = three.rollout(1, check=False)

    assert refused.returncode == 1
    assert "keeps failing and restarting" in refused.stderr
    # The output includes the reason, from the end of the journal.
    assert "should be at least as 5 times" in refused.stderr
    assert three.pids()[1:] == before[1:]

    three.options.pop("heartbeat-interval")
    change(three)
    eventually("the broken member is back", lambda: three.is_active(1))
    for seq in three.seqs:
        three.rollout(seq)
    assert three.is_healthy()


# ---- interruptions


@pytest.mark.slow
def test_killed_rollout_is_completed_by_the_next_run(three: Members) -> None:
    change(three)
    before = three.pid(1)
    running = three.begin_rollout(1)
    eventually("etcd is being restarted", lambda: three.pid(1) != before)
    three.kill_program(1, "rollout")
    running.communicate()

    for seq in three.seqs:
        three.rollout(seq)
    assert three.is_healthy()
    assert "snapshot-count: 9" in settings(three, 1)


@pytest.mark.slow
def test_rebooted_member_needs_no_further_restart(three: Members, lab: Lab) -> None:
    change(three)
    lab.reboot(10)
    eventually("the member is back", lambda: three.is_active(1))
    process = three.pid(1)

    assert "no restart" in three.rollout(1).stdout
    assert three.pid(1) == process
    assert "etcd-2: restarted" in three.rollout(2).stdout
    assert "etcd-3: restarted" in three.rollout(3).stdout


# ---- other clusters


@pytest.mark.slow
def test_rollout_restarts_learners_too(cluster: Cluster) -> None:
    two = cluster(2, learners=frozenset({2})).bootstrap([1], access=True)
    two.join(2, founders=[1])
    change(two)
    for seq in (1, 2):
        process = two.pid(seq)
        assert "restarted" in two.rollout(seq).stdout
        assert two.pid(seq) != process
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "learner"}


@pytest.mark.slow
def test_changed_ca_bundle_restarts_the_member(one: Members) -> None:
    process = one.pid(1)
    one.authority.also_trusted = Authority().pem
    one.put_certificate(1)

    assert "restarted" in one.rollout(1).stdout
    assert one.pid(1) != process


@pytest.mark.slow
def test_rollout_of_a_version_that_is_not_installed_is_refused(one: Members) -> None:
    process = one.pid(1)
    refused = one.rollout(1, "--version", "3.9.9", check=False)

    assert refused.returncode == 1
    assert "etcd 3.9.9 is not on this machine" in refused.stderr
    assert one.pid(1) == process


@pytest.mark.slow
def test_installation_of_binaries_starts_a_stopped_member(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    single.version = "3.7.5"
    single.put_binary(1)
    assert single.status(1)["version"] == "3.6.16"
    assert "restarted" in single.rollout(1).stdout
    assert single.status(1)["version"] == "3.7.5"

    # Install the binaries again, now for a stopped member.
    single.stop(1)
    single.shell(1, "ln -sfn ../versions/nothing /opt/etcd/clusters/etcd")
    assert "restarted with its new files" in single.put_binary(1).stdout
    eventually("it is up again", lambda: single.is_active(1))
