"""The pages on reboots, yesterday's backup and a full disk work as they are written."""

import re

import pytest
import yaml

from dev.nodes.inspection import FIRST, processes, shell
from dev.waiting import eventually
from etcd_component.shared.backups.backup_names import NAME
from tests.live import checks
from tests.live.runbooks import in_project, reboot_as_documented
from tests.live.space import FILL, SMALL_DISK
from tests.live.status import assert_status_is_healthy
from tests.support.instructions import documented

pytestmark = pytest.mark.slow

LEFTOVERS = (
    "/var/lib/etcd-node/etcd/.backup-work/snapshot.db",
    "/var/lib/etcd-node/etcd/before-adoption.db.part",
    "/var/lib/etcd-node/etcd/before-adoption.db",
    "/var/backups/etcd/etcd-20990101T000000Z-r2-5c8a01fe.db.part",
    "/var/backups/etcd/final/etcd-1.part",
    "/opt/etcd/versions/.new-killed/etcd.tar.gz",
)


def reboot(nodes, stack):
    running = processes(nodes, 3)
    timer = "systemctl is-active etcd_defrag.timer"
    for edit, state in (
        ("etcd_defrag: true", "active"),
        (documented.edit_before_a_reboot(), "inactive"),
    ):
        stack.edit(**yaml.safe_load(edit))
        stack.up()
        assert {shell(nodes, FIRST + each, timer, check=False) for each in range(3)} == {state}
    assert processes(nodes, 3) == running
    assert_status_is_healthy(stack)
    reboot_as_documented(nodes, stack, FIRST)


def restore_an_older_backup(stack, etcdctl):
    show, edit, _, apply, _ = documented.restore_of_an_older_backup()
    stack.action("backup")
    wanted = max(match[0] for match in NAME.finditer(in_project(stack, show)))
    etcdctl("put", "/key", "a mistake")
    stack.action("backup")
    stack.edit(**yaml.safe_load(NAME.sub(wanted, edit)))
    assert wanted in in_project(stack, apply)


def free_a_full_disk(nodes, stack):
    shell(nodes, FIRST, SMALL_DISK.replace("800M", "1500M"))
    for file in LEFTOVERS:
        shell(nodes, FIRST, f"mkdir -p $(dirname {file}); touch {file}")
    fill = FILL.replace("/small/full", LEFTOVERS[2])
    shell(nodes, FIRST, f"systemctl stop etcd\n{fill}\nsystemctl start --no-block etcd")
    assert "free at least" in stack.status().text.lower()
    assert not checks.passes("freed-disk", checks.in_project(stack))

    oldest = NAME.search(shell(nodes, FIRST, "ls /var/backups/etcd"))[0]
    copy = shell(nodes, FIRST, "cd /data/etcd; ls -d member.before-restore-1-*")
    for block in documented.full_disk():
        named = re.sub(r"member\.before-restore-\S+", copy, NAME.sub(oldest, block))
        print(named, shell(nodes, FIRST, f"set -e\n{named}"))
    deleted = f"{' '.join(LEFTOVERS)} /data/etcd/{copy} /var/backups/etcd/{oldest}*"
    assert shell(nodes, FIRST, f"ls -d {deleted}", check=False) == ""

    state = "systemctl is-active etcd"
    eventually("etcd starts", lambda: shell(nodes, FIRST, state, check=False) == "active")
    shell(nodes, FIRST, "systemctl start etcd_backup.timer")  # SMALL_DISK has stopped it.
    assert checks.passes("freed-disk", checks.in_project(stack))


def test_a_key_outlasts_a_reboot_a_mistake_and_a_full_disk(nodes, backed_up, connect):
    etcdctl = connect(backed_up)
    etcdctl("put", "/key", "right")

    reboot(nodes, backed_up)
    restore_an_older_backup(backed_up, etcdctl)
    free_a_full_disk(nodes, backed_up)

    assert etcdctl("get", "/key", "--print-value-only") == "right"
