"""`etcd-node uninstall` removes all that etcd-node installed, and nothing else."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from dev.lab import Lab
from dev.waiting import eventually
from tests.node.conftest import SUBNET, Cluster
from tests.node.installation import find_traces
from tests.node.members import Members

ALL = ("--remove-data", "--remove-software", "--no-final-snapshot")


def test_uninstall_removes_the_member_its_data_and_its_software(cluster: Cluster) -> None:
    single = cluster(1)
    before = find_traces(single)
    single.prepare(1)  # By the real commands, and not from saved files.
    single.bootstrap(access=True)
    single.run(1, "status")
    single.shell(1, f"touch /root/etcd-3.6.16-etcd-1-{SUBNET}.10.tar.gz")
    assert find_traces(single) - before
    done = single.uninstall(1, *ALL)

    assert (
        done.stdout.strip()
        == "etcd-1 was removed from this machine. Its data in /data/etcd was deleted."
    )
    assert "cannot open" not in done.stderr
    # systemd takes a moment to forget a deleted unit.
    eventually("nothing is left", lambda: find_traces(single) <= before)
    assert before - find_traces(single) == set()


def test_uninstall_keeps_the_files_and_directories_of_others(cluster: Cluster) -> None:
    single = cluster(1)
    single.shell(1, "mkdir -p /data/photos")
    single.bootstrap()
    theirs = [
        "/etc/etcd/etcd/etcd.yaml.20261228",
        "/etc/etcd/etcd/pki-backup/server.key",
        "/root/etcd-backup-etcd-1-2026-12-28.tar.gz",
        "/var/lib/etcd-node/etcd/before-maintenance.db",
    ]
    single.shell(1, "; ".join(f"install -D /dev/null {file}" for file in theirs))
    single.uninstall(1, *ALL)

    left = single.shell(1, "find /etc/etcd /root/*.tar.gz /var/lib/etcd-node ! -type d")
    assert sorted(left.split()) == theirs
    assert single.shell(1, "ls /data") == "photos"


def test_uninstall_keeps_and_names_the_copies_of_an_administrator(cluster):
    single = cluster(1).bootstrap()
    theirs = ["member.before-restore-manual", "member.removed-20260101-120000", "restore-1"]
    for name in theirs:
        single.shell(1, f"cp -a /data/etcd/member/snap /data/etcd/{name}")

    assert f"other files ({', '.join(theirs)}) were kept" in single.uninstall(1, *ALL).stdout
    assert single.shell(1, "cd /data/etcd; ls */db").split() == [f"{name}/db" for name in theirs]


def test_the_leader_stops_last_and_each_final_snapshot_has_the_last_write(cluster):
    three = cluster(3).bootstrap()
    three.waits = {"followers": 120}
    leader = three.leader()
    revision = three.put(leader, "/last", "write")["header"]["revision"]
    assert [three.get(seq, "/last") for seq in three.seqs] == ["write"] * 3

    with ThreadPoolExecutor() as pool:
        done = [*pool.map(lambda seq: three.uninstall(seq, "--remove-data"), three.seqs)]

    assert [f"-r{revision}.db." in each.stdout for each in done] == [True] * 3
    for seq in three.seqs:
        log = three.shell(seq, "journalctl --sync; journalctl -u etcd -o cat")
        _, found, stop = log.rpartition("received signal")
        assert found
        assert "leadership transfer starting" not in stop


def test_uninstall_keeps_data_and_binaries_by_default(cluster: Cluster) -> None:
    single = cluster(1).bootstrap()
    done = single.uninstall(1)

    assert "Its data remains in /data/etcd." in done.stdout
    assert "The programs remain in /opt/etcd/versions." in done.stdout
    assert single.shell(1, "ls /data/etcd/member/wal")
    assert single.shell(1, "stat -c %U /data/etcd") == "etcd"
    assert single.shell(1, "ls /etc/etcd", check=False) == ""
    assert single.shell(1, "systemctl is-active etcd", check=False) == "inactive"


def test_uninstall_deletes_the_data_on_a_separate_disk(cluster: Cluster) -> None:
    single = cluster(1)
    single.shell(
        1,
        "mkdir -p /data/etcd /data/disk/lost+found && mount --bind /data/disk /data/etcd",
    )
    preflight = ["--name", "etcd-1", "--address", f"{SUBNET}.10", "--data", "/data/etcd"]
    single.send_program(1)
    single.run(1, "preflight", *preflight)
    single.bootstrap()
    single.uninstall(1, *ALL)

    assert single.shell(1, "ls -A /data/etcd") == "lost+found"
    assert single.shell(1, "umount /data/etcd && echo unmounted") == "unmounted"


@pytest.fixture
def two_clusters(nodes: Lab) -> tuple[Members, Members]:
    first = Members(nodes, 1).bootstrap()
    other = Members(
        nodes, 1, "other", client_port=2479, peer_port=2480, data_dir="/srv/other"
    ).bootstrap()
    return first, other


def test_uninstall_removes_only_one_of_two_clusters_on_a_node(
    two_clusters: tuple[Members, Members],
) -> None:
    first, other = two_clusters
    process = other.pid(1)
    listed = other.shell(1, "ETCD_CLUSTER=other etcdctl member list")
    assert f"other-1, https://{SUBNET}.10:2480, https://{SUBNET}.10:2479" in listed
    assert "etcd-1," in first.shell(1, "etcdctl member list")
    first.uninstall(1, *ALL)

    assert other.pid(1) == process
    assert other.roles() == {"other-1": "voter"}
    assert "other-1," in other.shell(1, "etcdctl member list")
    assert other.shell(1, "ls -d /data /etc/etcd/etcd", check=False) == ""
    assert "no restart" in other.rollout(1).stdout
    other.uninstall(1, *ALL)
    assert (
        other.shell(1, "ls -d /opt/etcd /etc/etcd /srv/other /usr/local/sbin/etcdctl", check=False)
        == ""
    )


def test_uninstall_can_be_repeated(cluster: Cluster) -> None:
    single = cluster(1)
    single.send_program(1)
    assert "has no instance of cluster etcd" in single.uninstall(1, *ALL).stdout
    single.send_program(1)
    single.uninstall(1, *ALL)


def test_uninstall_keeps_and_reports_foreign_files(cluster: Cluster) -> None:
    """Only files that etcd-node created are deleted, not everything in their directories."""
    single = cluster(1)
    before = ["/etc/etcd/etcd.conf", "/etc/etcd/etcd/notes.txt", "/etc/etcd/ssl/ca.pem"]
    later = [
        "/opt/etcd/backup.sh",
        "/opt/etcd/versions/3.6.16/bin/etcd.patched",
        "/var/lib/etcd-node/etcd/mine.db",
    ]
    create = "for f in {}; do mkdir -p ${{f%/*}}; echo mine >$f; done"
    single.shell(1, create.format(" ".join(before)))
    single.bootstrap()
    single.shell(1, create.format(" ".join(later)))
    done = single.uninstall(1, *ALL)
    assert "Other files were kept: /etc/etcd/etcd/notes.txt, " in done.stdout
    assert "/opt/etcd/versions/3.6.16/bin/etcd.patched and 1 more." in done.stdout
    left = single.shell(1, "find /etc/etcd /opt/etcd /var/lib/etcd-node -type f")
    assert set(left.split()) == {*before, *later}
    assert single.shell(1, "ls /usr/local/sbin/etcd-node /data; id etcd", check=False) == ""
    # The remaining files do not count as a cluster, so the node can be claimed again.
    single.send_program(1)
    assert "is claimed" in single.claim(1).stdout


def test_uninstall_keeps_a_foreign_etcd_service(cluster: Cluster) -> None:
    single = cluster(1)
    single.send_program(1)
    single.claim(1)
    single.shell(1, "echo '[Service]' >/etc/systemd/system/etcd.service")
    single.uninstall(1, *ALL)
    assert single.shell(1, "cat /etc/systemd/system/etcd.service") == "[Service]"


def test_a_member_whose_join_was_interrupted_is_not_uninstalled_while_it_is_listed(cluster):
    two = cluster(2).bootstrap()
    two.run(2, "guard")
    two.shell(2, "echo 'initial-cluster-state: existing' >/etc/etcd/etcd/membership.yaml")
    assert "has not left its cluster" in two.run(2, "uninstall", *ALL, check=False).stderr
    assert two.is_healthy()
