"""A running member loses something that its next start needs."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from dev.waiting import eventually
from tests.node.members import PASSWORD, credentials, in_parallel
from tests.unit.helpers.agent_calls import facts_in

MEMBER = "/data/etcd/member"


def obstacles(members, seq=1):
    facts = facts_in(members.run(seq, "facts").stdout)
    assert "start" not in [each.probe for each in facts.readings.unknown], facts.readings.unknown
    return "; ".join(each.evidence for each in facts.start_obstacles)


def refusal(members, seq=1):
    pid, done = members.pid(seq), members.rollout(seq, check=False)
    assert "could not start again" in done.stderr, done.stdout + done.stderr
    assert members.pid(seq) == pid
    return done.stderr


def test_only_member_keeps_running_until_the_advice_is_followed(cluster):
    one = cluster(1).bootstrap(access=True)
    one.change(snapshot_count=9997)
    assert obstacles(one) == ""
    for damage in (
        f"chown root {MEMBER}/snap/db; chmod 400 {MEMBER}/wal/*.wal",
        "chmod 700 /data /opt/etcd/versions/*/bin/etcd; chmod 600 /etc/etcd/etcd/etcd.yaml",
    ):
        one.shell(1, damage)
        one.shell(1, " && ".join(re.findall("run `(.*?)`", refusal(one))))

    one.shell(1, f"rm {MEMBER}/snap/db")
    one.put(1, "key", "only in the process")
    (backup,) = re.findall("`(etcdctl .*?)`", refusal(one))
    one.shell(1, f'export ETCDCTL_PASSWORD="$(cat)"; {backup}', stdin=PASSWORD)
    one.shell(1, "grep -q 'only in the process' /root/etcd-1.db && rm /root/etcd-1.db")
    assert "db is missing; do not stop it" in one.run(1, "status", check=False).stdout
    one.run(1, "defrag", stdin=credentials())
    assert "restarted" in one.rollout(1).stdout
    assert one.get(1, "key") == "only in the process"


@pytest.mark.slow
def test_all_three_lose_files_and_rejoin_in_turn(cluster):
    three = cluster(3).bootstrap(access=True)
    three.change(snapshot_count=9997)
    three.shell(1, f"rm {MEMBER}/wal/*.wal")
    three.shell(2, f"rm {MEMBER}/snap/db")
    three.shell(3, f"cp -a {MEMBER} /data/copy && rm -r {MEMBER} && mv /data/copy {MEMBER}")
    three.put(1, "key", "only in the processes")
    for seq in three.seqs:
        assert "take a backup now" in refusal(three, seq)
    in_parallel(lambda seq: three.join(seq, "--rejoin", "1"), three.seqs)
    assert three.is_healthy()
    for seq in three.seqs:
        assert (obstacles(three, seq), three.get(seq, "key")) == ("", "only in the processes")


@pytest.mark.slow
def test_such_a_member_still_leaves_and_is_uninstalled(cluster):
    two = cluster(2).bootstrap(access=True)
    two.shell(2, f"rm {MEMBER}/wal/*.wal {MEMBER}/snap/db")
    assert "removed from the cluster" in two.leave(2).stdout
    two.uninstall(2)
    assert not two.has_process(2)


@pytest.mark.slow
@pytest.mark.parametrize("version", ["3.5.35", "3.6.16", "3.7.5"])
def test_check_agrees_with_etcd_about_purged_files_and_snapshots(cluster, version):
    one = cluster(1, version=version, options={"snapshot-count": 5}).bootstrap()
    for number in range(12):
        one.put(1, "key", str(number))
    one.shell(1, f"rm {MEMBER}/snap/*.snap")
    assert obstacles(one) == ""
    one.shell(1, "timeout 60 systemctl restart etcd")

    def work():
        for number in range(80):
            assert "header" in one.put(1, "key", "x" * 1_000_000)
            if number % 10 == 0:
                assert "error" not in one.call(1, "maintenance/defragment")

    with ThreadPoolExecutor() as pool:
        working = pool.submit(work)
        while not working.done():
            assert obstacles(one) == ""
        working.result()
    one.change(snapshot_count=9997, max_wals=1)
    assert "restarted" in one.rollout(1).stdout
    eventually("the first file is purged", lambda: "0" * 16 not in one.shell(1, f"ls {MEMBER}/wal"))
    assert obstacles(one) == ""

    one.shell(1, f"rm {MEMBER}/snap/*.snap")
    predicted = "fails" if obstacles(one) else "starts"
    assert (
        one.shell(1, "timeout 60 systemctl restart etcd && echo starts || echo fails") == predicted
    )


@pytest.mark.slow
def test_snapshot_from_the_leader_is_no_alarm_until_its_file_is_deleted(cluster):
    options = {"snapshot-count": 20, "snapshot-catchup-entries": 1}
    three = cluster(3, options=options).bootstrap()
    three.stop(3)
    for number in range(50):
        three.put(1, "key", str(number))
    three.options = {}
    three.put_config(3)
    eventually("it has caught up", lambda: three.put(1, "key", "") and three.is_active(3))
    assert obstacles(three, 3) == ""
    three.shell(3, f"rm {MEMBER}/snap/*.snap")
    assert "newest .snap file" in obstacles(three, 3)
    assert three.shell(3, "timeout 60 systemctl restart etcd || echo fails") == "fails"
