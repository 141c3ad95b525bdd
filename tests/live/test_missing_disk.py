"""A machine boots without its data disk, which /etc/fstab lists with `nofail` behind a link."""

import re

import pytest

from dev.nodes.inspection import FIRST, shell
from dev.walk.machine import LOOP_DEVICES
from tests.live.conftest import inventory
from tests.live.data import back_up, keys
from tests.live.hosts import names

pytestmark = pytest.mark.slow

LINE = "echo '/disk.img /mnt/disk ext4 loop,nofail 0 0' >>/etc/fstab"
DISK = f"""set -e
{LOOP_DEVICES}
truncate -s 2G /disk.img; mkfs.ext4 -q /disk.img
mkdir /mnt/disk; ln -s /mnt/disk /data; {LINE}; mount /mnt/disk
"""
MISSING = "/etc/fstab lists a disk for /mnt/disk, but it is not mounted"


def flat(outcome):
    return " ".join(outcome.text.split())


def test_a_restore_waits_for_the_disk_and_hidden_data_is_found(nodes, project, connect):
    shell(nodes, FIRST, DISK)
    stack = project.stack(inventory(nodes, 1))
    stack.edit(etcd_backup=True, etcd_quota="256MiB")
    stack.up()
    connect(stack)("put", "/before", "1")
    backup = back_up(nodes)
    shell(nodes, FIRST, "systemctl stop etcd; umount /mnt/disk; mv /disk.img /away.img")
    nodes.reboot(FIRST)

    status = flat(stack.status())
    assert MISSING in status
    assert not re.search("restore a|etcd_restore|rejoin|repair", status), status
    stack.edit(etcd_restore={"from": backup, "number": 1})
    assert MISSING in flat(stack.preview(check=False))
    assert MISSING in flat(stack.up(check=False))
    assert not shell(nodes, FIRST, "ls -A /mnt/disk").strip()
    assert MISSING in flat(stack.status())

    # The advice for a disk that is gone for good.
    shell(nodes, FIRST, "sed -i /disk.img/d /etc/fstab; systemctl daemon-reload")
    stack.up()
    assert keys(connect(stack)) == ["/before"]

    # It comes back all the same.
    back = f"{LOOP_DEVICES}\nmv /away.img /disk.img; {LINE}; systemctl stop etcd"
    shell(nodes, FIRST, f"{back}; mount /mnt/disk; systemctl start --no-block etcd")
    status = flat(stack.status())
    assert "the mount /mnt/disk hides another /mnt/disk/etcd/member" in status
    assert "its writes may be only there" in status
    shell(nodes, FIRST, re.search("`(unshare .*?)`", status)[1])
    shell(nodes, FIRST, "mountpoint /mnt/disk && test -f /mnt/disk.hidden-etcd-1-*/snap/db")
    assert "hides another" not in flat(stack.status())


def test_a_member_without_its_disk_stops_no_other_and_can_be_removed(nodes, backed_up, connect):
    stack, third = backed_up, FIRST + 2
    backup = back_up(nodes)
    shell(nodes, third, f"systemctl stop etcd; mv /data /away; ln -s /data /mnt/disk; {LINE}")
    stack.edit(etcd_restore={"from": backup, "number": 1})
    assert "lists a disk for /data, but it is not mounted" in flat(stack.up(check=False))
    for number in (FIRST, FIRST + 1):
        shell(nodes, number, "systemctl is-active etcd")

    stack.write(inventory(nodes, 2, etcd_backup=True))
    stack.up()
    connect(stack).assert_one_healthy_cluster(*names(1, 2))
    shell(nodes, third, "test ! -e /data -a ! -e /etc/etcd/etcd")
