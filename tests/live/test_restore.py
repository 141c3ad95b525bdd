"""Restores from a backup, a surviving member and a snapshot file, each by one edit."""

from __future__ import annotations

import base64
import gzip
import re
from pathlib import Path

import pytest

from dev.driver.stack import Project, Stack
from dev.lab import Lab
from dev.lab.releases import ASCENDING, DEFAULT, PREVIOUS
from dev.nodes.inspection import FIRST, processes, shell
from tests.live.conftest import Connect, inventory
from tests.live.data import WIPE, back_up, keys
from tests.live.hosts import names, write_hosts
from tests.live.status import read_status

BREAK = "systemctl stop etcd && rm -r /data/etcd/member/wal"
"""An update would restart a member that is merely stopped."""


def back_up_with_scope(nodes, client):
    """Take a backup with keys of Patroni that the cluster no longer has afterwards."""
    client("put", "/pg/initialize", "7589012345678901234")
    client("put", "/pg/leader", "db0")
    backup = back_up(nodes)
    client("del", "/pg/", "--prefix")
    return backup


def revision(client):
    return int(client.json("get", "/")["header"]["revision"])


def replaced_revisions(nodes, number=FIRST):
    """The revisions of the backups that restores took on a node."""
    manifests = shell(nodes, number, "grep -l 'before_restore.: true' /var/backups/etcd/*.json")
    return [int(found) for found in re.findall(r"-r(\d+)-", manifests)]


def undo_restore(nodes, stack, connect):
    """One edit does it, although the first member is down and lacks the last write."""
    shell(nodes, FIRST, BREAK)
    connect(stack)("put", "/undone", "1")
    last = revision(connect(stack))
    undo = {"from": "member.before-restore-1", "number": 2}
    stack.edit(etcd_restore=undo)
    stack.up()
    assert keys(connect(stack)) == ["/after", "/before"]
    assert revision(connect(stack)) > last
    assert replaced_revisions(nodes)[1:] == [last]
    return undo


@pytest.mark.slow
def test_restored_backup_gets_the_current_passwords(
    nodes: Lab, backed_up: Stack, connect: Connect
) -> None:
    stack = backed_up
    former_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    connect(stack)("put", "/after", "1")
    # The root password in the backup is two generations older than the stack's, which has blanks.
    stack.edit(etcd_root_password_generation=2)
    stack.save_plan()
    stack.up()
    stack.set_secret("etcd_root_password", "a password with blanks 7f3c")
    stack.edit(etcd_root_password_generation=3)
    stack.up()

    stack.edit(etcd_restore={"from": backup, "number": 1})
    previewed = stack.save_plan().text
    assert f"brings back {backup} in target local (directory" in previewed
    assert re.search(r"found by etcd-1: \d+ \w+ old", previewed)
    assert "users and passwords become those of the inventory" in previewed
    restored = stack.up()

    assert "etcd-1: serves etcd-" in restored.text
    assert keys(connect(stack)) == ["/before"]
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) != former_id
    assert read_status(stack).exit == 0
    assert stack.up().changed == {}
    former_data = shell(nodes, FIRST + 1, "ls -d /data/etcd/member.before-restore-1-*")
    assert len(former_data.split()) == 1
    assert "etcd-1, etcd-2 and etcd-3 kept the former data" in restored.text

    undo = undo_restore(nodes, stack, connect)
    stack.edit(etcd_restore={**undo, "rm_former_data": True})
    assert f"etcd-2: deleted {former_data.strip()}" in stack.up().text
    assert stack.up().changed == {}
    assert shell(nodes, FIRST, "ls /data/etcd").split() == ["member"]

    # Neither removing etcd_restore nor adding a member repeats the restore.
    write_hosts(
        stack, nodes, {1: {}, 2: {}, 4: {}}, etcd_backup=True, etcd_root_password_generation=3
    )
    connect(stack)("put", "/later", "1")
    stack.up()
    assert keys(connect(stack)) == ["/after", "/before", "/later"]
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 4))


@pytest.mark.slow
def test_state_from_before_a_restore_catches_up_and_says_so(nodes, backed_up, connect):
    stack = backed_up
    older = stack.pulumi("stack", "export", keep=False).text
    stack.edit(etcd_restore={"from": back_up(nodes), "number": 1}, etcd_snapshot_count=5000)
    stack.up()
    connect(stack)("put", "/later", "1")
    running = processes(nodes, 3)
    stack.pulumi("stack", "import", stdin=older)

    previewed = stack.preview().text
    assert "restore 1 is NOT REPEATED" in previewed, previewed
    assert "etcd-1, etcd-2 and etcd-3 run with the declared version and files" in previewed, (
        previewed
    )
    assert not re.search("ALL DATA|brings back", previewed)
    stack.up()

    assert keys(connect(stack)) == ["/later"]
    assert processes(nodes, 3) == running
    assert "No changes to members" in stack.preview().text


@pytest.mark.slow
def test_interrupted_restore_can_be_finished_or_abandoned(
    nodes: Lab, backed_up: Stack, connect: Connect
) -> None:
    stack = backed_up
    connect(stack)("put", "/before", "1")
    backup = back_up_with_scope(nodes, connect(stack))
    connect(stack)("put", "/after", "1")
    former_id = connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))

    # A damaged backup changes nothing, and the cluster goes on taking writes.
    damaged = back_up(nodes)
    shell(nodes, FIRST, f"echo damage | dd of=/var/backups/etcd/{damaged}.db conv=notrunc")
    stack.edit(etcd_restore={"from": damaged, "number": 1})
    assert f"there is no usable copy of {damaged}" in stack.up(check=False).text
    connect(stack)("put", "/after", "2")
    last = revision(connect(stack))

    # etcd cannot start with the restored data: the update fails, and the former data can be used.
    drop_in = "/etc/systemd/system/etcd.service.d/broken.conf"
    lines = "[Service]\\nExecStartPre=/bin/false"
    shell(nodes, FIRST, f"mkdir -p $(dirname {drop_in}); printf '{lines}\\n' >{drop_in}")
    shell(nodes, FIRST, "systemctl daemon-reload")
    stack.edit(etcd_restore={"from": backup, "number": 1})
    assert "Patroni's keys in /pg/ and" in stack.preview().text
    failed = stack.up(check=False)
    assert failed.status != 0
    assert "To go on with the former data instead, delete etcd_restore" in failed.text
    assert replaced_revisions(nodes) == [last]
    shell(nodes, FIRST, f"rm {drop_in}; systemctl daemon-reload")
    stack.write(inventory(nodes, 3, etcd_backup=True))
    stack.up()
    assert keys(connect(stack)) == ["/after", "/before"]
    assert connect(stack).assert_one_healthy_cluster(*names(1, 2, 3)) == former_id
    assert stack.up().changed == {}

    for number, line in enumerate(("restore-stop created", "restore-switch updated"), 2):
        connect(stack)("put", f"/after/{number}", "1")
        connect(stack)("put", "/pg/initialize", f"758901234567890000{number}")
        stack.edit(etcd_restore={"from": backup, "number": number})
        last = revision(connect(stack))
        stack.kill_up_when(line)
        stack.up()
        assert revision(connect(stack)) > last
        assert last in replaced_revisions(nodes)
        assert keys(connect(stack)) == ["/before", "/pg/initialize", "/pg/status"]
        assert connect(stack)("get", "/pg/initialize").endswith(f"0000{number}")
        connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert stack.up().changed == {}


@pytest.mark.slow
def test_survivor_whose_start_brings_the_quorum_back_is_not_restored(nodes, project, connect):
    """The restore starts the survivor to compare its data, and the election then takes seconds."""
    stack = project.running(inventory(nodes, 3, etcd_election_timeout=5000))
    client = connect(stack)
    cluster_id = client.assert_one_healthy_cluster(*names(1, 2, 3))
    for number in (FIRST, FIRST + 1, FIRST + 2):
        shell(nodes, number, "systemctl stop etcd")
    shell(nodes, FIRST + 1, "systemctl start --no-block etcd")

    stack.edit(etcd_restore={"from": "etcd-3", "number": 1})
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "the cluster has a leader, so it has its quorum" in refused.text
    shell(nodes, FIRST, "systemctl start etcd")
    assert client.assert_one_healthy_cluster(*names(1, 2, 3)) == cluster_id


@pytest.mark.slow
def test_snapshot_file_is_restored_after_the_loss_of_all_nodes(
    nodes: Lab, backed_up: Stack, connect: Connect, tmp_path: Path
) -> None:
    stack = backed_up
    connect(stack)("put", "/before", "1")
    shell(nodes, FIRST, "etcd-node backup")
    content = shell(nodes, FIRST, "gzip </data/etcd/member/snap/db | base64 -w0")
    snapshot = tmp_path / "db"
    snapshot.write_bytes(gzip.decompress(base64.b64decode(content)))
    # Without a quorum, the backup before a restore is made of each member's file.
    for number in (FIRST, FIRST + 1, FIRST + 2):
        shell(nodes, number, BREAK)
    stack.edit(etcd_restore={"from": "latest", "number": 1})
    stack.up()
    assert replaced_revisions(nodes, FIRST + 1) == [2]
    connect(stack)("put", "/after", "1")
    last = revision(connect(stack))
    for number in (FIRST, FIRST + 1, FIRST + 2):
        nodes.kill(number)
        nodes.wipe(number)
        nodes.start(number)

    stack.edit(etcd_restore={"from": str(snapshot), "number": 2})
    restored = stack.up().text

    assert "Done in cluster etcd: restored db;" in restored
    assert "kept the former data" not in restored
    assert revision(connect(stack)) > last
    assert keys(connect(stack)) == ["/before"]
    connect(stack).assert_one_healthy_cluster(*names(1, 2, 3))
    assert stack.up().changed == {}


@pytest.mark.parametrize("version", [PREVIOUS, pytest.param(ASCENDING[0], marks=pytest.mark.slow)])
def test_cluster_that_is_rebuilt_without_a_version_takes_an_older_backup(
    nodes, project, connect, version
):
    """The machine and the state are gone, and only the directory with the backups is left.

    Neither stack sets `etcd_backup`, so both have the backups of a new cluster.
    """
    clients = {"pg": {"kind": "patroni", "prefix": "/pg/"}}
    config = inventory(nodes, 1, etcd_version=version, etcd_clients=clients)
    old = project.stack(config, declines_backups=False)
    old.up()
    lease = connect(old)("lease", "grant", "3600").split()[1]
    connect(old)("put", "/before", "1", "--lease", lease)
    last = revision(connect(old))
    backup = back_up(nodes)
    shell(nodes, FIRST, WIPE)

    restore = {"from": backup, "number": 1}
    config = inventory(nodes, 3, etcd_restore=restore, etcd_clients=clients)
    new = project.stack(config, declines_backups=False)
    assert "to upgrade" not in new.up().text
    assert shell(nodes, FIRST + 2, "systemctl is-active etcd_backup.timer") == "active"

    client = connect(new)
    client.assert_one_healthy_cluster(*names(1, 2, 3))
    assert {status["version"] for status in client.statuses()} == {DEFAULT}
    assert client("get", "/before", "--print-value-only").strip() == "1"
    assert revision(client) > last
    assert "/before" in client("lease", "timetolive", lease, "--keys")
    assert client("user", "get", "pg").split()[-1] == "pg"
    client("put", "/after", "1")
    shell(nodes, FIRST + 1, "systemctl restart etcd")
    client.assert_one_healthy_cluster(*names(1, 2, 3))
    assert new.up().changed == {}


@pytest.mark.slow
def test_new_cluster_can_start_from_the_snapshot_of_another_cluster(
    nodes: Lab, project: Project, connect: Connect, tmp_path: Path
) -> None:
    """The other cluster has another name, an older version and a full database."""
    old = project.stack(inventory(nodes, 1, etcd_version="3.5.35", etcd_quota="16MiB"))
    old.up()
    connect(old)("put", "/before", "1")
    scope = {"/pg/0/initialize": "7589012345678901234", "/pg/0/leader": "db0"}
    for key, value in scope.items():
        connect(old)("put", key, value)
    full = ""
    while not full:
        full = connect(old).run("put", "/large", "x" * 120_000).stderr
    assert "database space exceeded" in full
    snapshot = tmp_path / "old.db"
    connect(old)("snapshot", "save", str(snapshot))

    new = project.stack({"inventory": {}})
    hosts: dict[int, dict[str, object]] = {2: {}, 3: {}, 4: {"etcd_learner": True}}
    restore = {"from": str(snapshot), "number": 1}
    write_hosts(new, nodes, hosts, etcd_cluster="new", etcd_version="3.6.16", etcd_restore=restore)
    new.edit(etcd_quota="16MiB")
    advice = re.search(r"would refuse writes; set etcd_quota: (\w+)", new.up(check=False).text)
    assert advice
    new.edit(etcd_quota=advice[1])
    new.up()

    assert keys(connect(new)) == ["/before", "/large", "/pg/0/initialize", "/pg/0/status"]
    connect(new)("put", "/after", "1")
    assert connect(new)("alarm", "list") == ""
    assert new.up().changed == {}
    assert keys(connect(old)) == ["/before", "/large", *scope]


@pytest.mark.slow
def test_newest_minor_version_runs_and_an_older_one_rejects_its_snapshot(
    nodes: Lab, project: Project, connect: Connect, tmp_path: Path
) -> None:
    newer = project.stack(inventory(nodes, 1, etcd_version="3.7.5"))
    newer.up()
    connect(newer).assert_one_healthy_cluster("etcd-1")
    assert connect(newer).statuses()[0]["version"] == "3.7.5"
    snapshot = tmp_path / "newer.db"
    connect(newer)("snapshot", "save", str(snapshot))
    stack = project.stack({"inventory": {}})
    restore = {"from": str(snapshot), "number": 1}
    write_hosts(
        stack, nodes, {2: {}}, etcd_cluster="new", etcd_version="3.6.16", etcd_restore=restore
    )
    refused = stack.up(check=False)
    assert refused.status != 0
    assert "was written by etcd 3.7" in refused.text
    assert "Set etcd_version to 3.7" in refused.text
