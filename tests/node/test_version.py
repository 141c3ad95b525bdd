"""Upgrades and downgrades of etcd that are refused, fail, are interrupted or reverted.

The live tests go through all minor versions and back while a client writes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from dev.waiting import eventually
from tests.node.members import SHORT_WAITS, Members, in_parallel, program

if TYPE_CHECKING:
    from dev.lab import Lab
    from tests.node.conftest import Cluster

REQUIRE_NEWER_RELEASE = """\
from etcd_component.etcd_api import minors
minors.SUPPORTED["3.7"] = minors.SUPPORTED["3.7"]._replace(upgrade_floor="3.6.99")
"""
SKIP_SNAPSHOT = """\
from etcd_component.agent.upgrade import old_entries
old_entries.needs_raft_snapshot = lambda *args: False
"""
SHORT_WAITS_AND_SURVEY = {**SHORT_WAITS, "survey": 2}
SNAPSHOTS = "/var/lib/etcd-node/etcd"

_BREAK_RELEASE = """
cd /opt/etcd/versions/3.7.5/bin && mv etcd etcd.real && cat >etcd <<'END' && chmod 755 etcd
#!/bin/sh
[ "$1" = --version ] && exec "$0.real" --version
echo "this release is broken" >&2
exit 1
END
"""


def versions(members: Members) -> list[str]:
    return [members.status(seq)["version"] for seq in members.seqs]


def roll_all(members: Members) -> str:
    return "".join(members.rollout(seq).stdout for seq in members.seqs)


def snapshots(members: Members, seq: int) -> list[str]:
    return members.shell(seq, f"ls {SNAPSHOTS}", check=False).split()


def restore_release(members: Members) -> None:
    """Undo `_BREAK_RELEASE`."""
    members.shell(
        1, "cd /opt/etcd/versions/3.7.5/bin && [ ! -e etcd.real ] || mv etcd.real etcd", check=False
    )


# ---- refused version changes


def raise_alarm(members: Members, lab: Lab) -> None:
    alarm = {"action": "ACTIVATE", "memberID": members.member_id(2), "alarm": "CORRUPT"}
    members.call(1, "maintenance/alarm", alarm, members.token(1))


def clear_alarm(members: Members, lab: Lab) -> None:
    alarm = {"action": "DEACTIVATE", "memberID": members.member_id(2), "alarm": "CORRUPT"}
    members.call(1, "maintenance/alarm", alarm, members.token(1))


def stop_member(members: Members, lab: Lab) -> None:
    members.stop(3)


def start_member(members: Members, lab: Lab) -> None:
    members.shell(3, "systemctl start etcd")


def require_newer_release(members: Members, lab: Lab) -> None:
    text = program(REQUIRE_NEWER_RELEASE)
    in_parallel(lambda seq: members.send_program(seq, text), members.seqs)


def nothing(members: Members, lab: Lab) -> None:
    """Change nothing."""


def test_version_changes_that_etcd_does_not_support_are_refused(cluster: Cluster, lab: Lab) -> None:
    three = cluster(3).bootstrap(access=True)
    before = three.pids()
    # A changed setting, which shows whether any file was written.
    three.options = {"heartbeat-interval": 101}
    output = {
        (nothing, nothing, "3.8.0"): "etcd changes by one minor version at a time. "
        "Set etcd_version to a 3.7 release first",
        (nothing, nothing, "3.4.45"): "Set etcd_version to a 3.5 release first",
        (raise_alarm, clear_alarm, "3.7.5"): "the alarm CORRUPT is raised",
        (stop_member, start_member, "3.7.5"): "etcd-3 does not answer at https://10.10.",
        (
            require_newer_release,
            nothing,
            "3.7.5",
        ): "runs etcd 3.6.16, but an upgrade to 3.7 requires 3.6.99 or later. "
        "Set etcd_version to such a 3.6 release first",
    }
    for (break_cluster, repair, version), message in output.items():
        break_cluster(three, lab)
        # A short wait could expire on a healthy cluster too, and cause another refusal.
        waits_in_vain = break_cluster in (raise_alarm, stop_member)
        three.waits = SHORT_WAITS_AND_SURVEY if waits_in_vain else {}
        three.version = version
        for refused in (
            three.put_binary(1, "--url", "http://nowhere.invalid", check=False),
            three.put_config(1, check=False),
        ):
            assert refused.returncode == 1
            assert f"etcd-1 cannot change from etcd 3.6.16 to {version}; no member was" in (
                refused.stderr
            )
            assert message in refused.stderr
        repair(three, lab)
        three.version = "3.6.16"
        eventually("the cluster is healthy", three.is_healthy)
    in_parallel(three.send_program, three.seqs)
    three.version, three.peer_port = "3.7.5", 2390
    refused = three.put_config(1, check=False)
    assert "the peer port changes too. Make the two changes in separate updates" in refused.stderr
    assert three.pids()[:2] == before[:2]
    assert "heartbeat-interval: 101" not in three.shell(1, "cat /etc/etcd/etcd/*.yaml")


@pytest.mark.slow
def test_a_learner_joins_only_with_the_minor_version_of_the_voters(cluster: Cluster) -> None:
    two = cluster(2, learners=frozenset({2}), waits=SHORT_WAITS_AND_SURVEY).bootstrap(
        [1], access=True
    )
    two.version = "3.7.5"
    two.put_binary(2)
    other = two.join(2, founders=[1], check=False)
    assert other.returncode == 1
    assert "would join with etcd 3.7.5, but the cluster runs 3.6.16; it was not" in other.stderr

    two.version = "3.6.16"
    two.join(2, founders=[1])
    assert two.roles() == {"etcd-1": "voter", "etcd-2": "learner"}


# ---- snapshots, failed upgrades and reverted changes


def assert_restorable(three: Members, seq: int) -> None:
    file = f"{SNAPSHOTS}/before-3.7.5-from-3.6.16.db"
    assert three.shell(seq, f"stat -c '%U %a' {file} {SNAPSHOTS}").split("\n") == [
        "root 600",
        "root 700",
    ]
    restored = "/var/tmp/etcd-restored"
    utility = "/opt/etcd/versions/3.6.16/bin/etcdutl"
    three.shell(seq, f"{utility} snapshot restore {file} --data-dir {restored}")
    three.shell(seq, f"grep -aq 'by the snapshot' {restored}/member/snap/db")


def test_failed_upgrade_is_rolled_back_and_can_be_repeated(
    cluster: Cluster,
) -> None:
    three = cluster(3).bootstrap(access=True)
    three.put(1, "kept", "by the snapshot")
    before = three.pids()
    three.make_leader(2)  # The leader takes the snapshot.
    three.install_version("3.7.5")
    assert [snapshots(three, seq) for seq in three.seqs] == [
        [],
        ["before-3.7.5-from-3.6.16.db"],
        [],
    ]
    assert_restorable(three, 2)

    # Another member is the leader now, so the first member to restart takes another snapshot.
    three.make_leader(3)
    three.shell(1, _BREAK_RELEASE)
    try:
        failed = three.rollout(1, check=False)
    finally:
        restore_release(three)
    assert failed.returncode == 1
    assert "this release is broken" in failed.stderr
    assert (
        "does not become ready with etcd 3.7.5; the other members were not changed" in failed.stderr
    )
    assert "etcd 3.6.16 was restored and runs again" in failed.stderr
    assert snapshots(three, 1) == ["before-3.7.5-from-3.6.16.db"]
    assert versions(three) == ["3.6.16"] * 3
    assert three.pids()[1:] == before[1:]
    assert three.is_healthy()

    # The release works now, but the rollout is killed as soon as etcd restarts.
    process = three.pid(1)
    running = three.begin_rollout(1)
    eventually("etcd is being restarted", lambda: three.pid(1) != process)
    three.kill_program(1, "rollout")
    running.communicate()
    output = roll_all(three)
    assert versions(three) == ["3.7.5"] * 3
    assert "all members run 3.7.5, the cluster is at 3.7" in output
    # The cluster has no log entries of etcd 3.5.
    assert "leave entries" not in output
    assert three.is_healthy()
    assert roll_all(three).count("no restart") == 3

    three.uninstall(1)
    assert snapshots(three, 1) == ["before-3.7.5-from-3.6.16.db"]
    three.uninstall(2, "--remove-data")
    assert snapshots(three, 2) == []


@pytest.mark.slow
def test_member_that_cannot_be_rolled_back_starts_with_its_next_files(
    cluster: Cluster,
) -> None:
    single = cluster(1, waits=SHORT_WAITS_AND_SURVEY).bootstrap(access=True)
    single.install_version("3.7.5")
    single.shell(1, f"cd /opt/etcd/versions; mv 3.6.16 kept-apart; {_BREAK_RELEASE}")
    try:
        failed = single.rollout(1, check=False)
    finally:
        single.shell(1, "cd /opt/etcd/versions; mv kept-apart 3.6.16")
        restore_release(single)
    assert "3.6.16 cannot be restored, because it is no longer on this machine" in failed.stderr
    single.change(max_txn_ops=129)
    eventually("the member is back", lambda: single.is_active(1))
    assert "all members run 3.7.5, the cluster is at 3.7" in single.rollout(1).stdout
    assert single.shell(1, "ls /etc/etcd/etcd/*.before", check=False) == ""


def is_downgrading(members: Members) -> bool:
    """Whether the second member reports a downgrade in progress."""
    return bool(members.status(2).get("downgradeInfo", {}).get("enabled"))


def upgrade_with_reboots(three: Members) -> None:
    """A reboot during an upgrade does not change the version."""
    waits, three.waits = three.waits, {}
    three.install_version("3.7.5")
    three.lab.reboot(10)
    eventually("the member is back", lambda: three.is_active(1))
    assert versions(three) == ["3.6.16"] * 3
    # The record of the snapshot is lost in a reboot, so another snapshot is taken.
    assert "snapshot before the upgrade" in three.rollout(1).stdout
    three.rollout(2)
    three.lab.reboot(11)
    eventually("the member is back", lambda: three.is_active(2))
    assert "all members run 3.7.5" in three.rollout(3).stdout
    assert three.is_healthy()
    three.waits = waits


@pytest.mark.slow
def test_incomplete_upgrades_and_downgrades_survive_reboots_and_can_be_reverted(
    cluster: Cluster,
) -> None:
    three = cluster(3, waits=SHORT_WAITS_AND_SURVEY).bootstrap(access=True)
    # An upgrade stopped after the first member.
    three.install_version("3.7.5")
    three.rollout(1)
    assert versions(three) == ["3.7.5", "3.6.16", "3.6.16"]
    other = three.run(2, "binary", "--version", "3.5.35", check=False)
    assert (
        "the members run etcd 3.6 and 3.7, so an earlier version change is incomplete"
        in other.stderr
    )
    before = three.pids()
    three.install_version("3.6.16")
    output = roll_all(three)
    assert output.count("no restart") == 2
    assert "is migrating its data" not in output
    assert three.pids()[1:] == before[1:]
    assert versions(three) == ["3.6.16"] * 3

    upgrade_with_reboots(three)

    # A downgrade is killed before the first restart, or stops after it, and is then reverted.
    three.install_version("3.6.16")
    running = three.begin_rollout(1)
    eventually("the downgrade is enabled", lambda: is_downgrading(three))
    three.kill_program(1, "rollout")
    running.communicate()
    # No member has to restart, so the installation itself must cancel the downgrade.
    three.install_version("3.7.5")
    assert not is_downgrading(three)
    three.install_version("3.6.16")
    three.rollout(1)
    assert versions(three) == ["3.6.16", "3.7.5", "3.7.5"]
    assert is_downgrading(three)
    three.install_version("3.7.5")
    assert not is_downgrading(three)
    assert roll_all(three).count("no restart") == 2
    assert versions(three) == ["3.7.5"] * 3
    eventually("the cluster is at 3.7", lambda: three.status(1)["storageVersion"] == "3.7.0")
    assert three.is_healthy()


# ---- log entries that etcd 3.7 cannot read


@pytest.mark.slow
def test_upgrade_to_3_7_first_snapshots_the_log_entries_of_3_5(cluster: Cluster) -> None:
    """The first half proves that etcd still needs this; if it fails, delete the workaround."""
    single = cluster(
        1, version="3.5.35", waits=SHORT_WAITS_AND_SURVEY, inject=SKIP_SNAPSHOT
    ).bootstrap(access=True)
    single.put(1, "first", "with 3.5")
    single.install_version("3.6.16")
    roll_all(single)
    single.install_version("3.7.5")
    failed = single.rollout(1, check=False)
    assert "unmarshal should never fail" in single.shell(1, "journalctl -u etcd -o cat")
    # etcd 3.6 can still open data that 3.7 has opened.
    assert "etcd 3.6.16 was restored and runs again" in failed.stderr
    assert single.status(1)["version"] == "3.6.16"

    single.inject = ""
    single.send_program(1)
    assert "leave entries of etcd 3.5 behind" in single.rollout(1).stdout
    assert single.status(1)["version"] == "3.7.5"
    assert single.get(1, "first") == "with 3.5"
    assert "snapshot-count: 10000" in single.shell(1, "cat /etc/etcd/etcd/etcd.yaml")
