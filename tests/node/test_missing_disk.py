"""A data disk behind a link is not mounted. Bind mounts stand in for disks."""

import json
import re

import pytest

from dev.waiting import eventually
from tests.node.members import credentials

POINT = "/mnt/the disk"
UNIT = r"/etc/systemd/system/mnt-the\x20disk.mount"
FSTAB = r"printf '%s\n' '/srv/disk /mnt/the\040disk none bind,nofail 0 0' >>/etc/fstab"
MOUNT_UNIT = rf"printf '[Mount]\nWhat=/srv/disk\nWhere={POINT}\nOptions=bind\n' >'{UNIT}'"
MISSING = f"lists a disk for {POINT}, but it is not mounted"


@pytest.fixture
def single(cluster):
    members = cluster(1)
    members.shell(1, f"mkdir -p /srv/disk '{POINT}' && ln -s 'mnt/the disk' /data")
    members.send_program(1)
    return members


def follow(single, message):
    single.shell(1, re.search("run `(.*?)`", message)[1])


def facts(single):
    return json.loads(single.run(1, "facts").stdout)


@pytest.mark.slow
def test_a_new_member_needs_the_disk_of_a_mount_unit(single):
    single.shell(1, f"{MOUNT_UNIT}; systemctl daemon-reload")
    refused = single.claim(1, check=False).stderr
    assert f"{UNIT} {MISSING}" in refused
    follow(single, refused)
    assert single.preflight()[0] == 0
    single.shell(1, f"umount '{POINT}' && rm '{UNIT}' && systemctl daemon-reload")
    assert single.preflight()[0] == 0


def test_nothing_writes_or_starts_without_the_disk(single):
    single.shell(1, f"{FSTAB}; mount '{POINT}'")
    single.prepare(1)
    single.join(1, founders=[1])
    assert facts(single)["hidden_data"] == []
    single.shell(1, "cp -a /data/etcd /srv/other")
    single.put(1, "key", "on the disk")
    single.shell(1, f"systemctl stop etcd; umount '{POINT}'")

    assert MISSING in single.put_config(1, check=False).stderr
    for command in (
        "join --rejoin 1",
        "restore-prepare --number 1",
        "guard --remove",
        "uninstall --remove-data",
    ):
        refused = single.run(1, *command.split(), stdin=credentials(), check=False)
        assert MISSING in refused.stderr, command
    assert MISSING in single.run(1, "status", check=False).stdout
    assert single.shell(1, "ls -A /data/") == ""

    # etcd could start with an older copy on the disk below.
    single.shell(1, "mv /srv/other /data/etcd; systemctl start --no-block etcd")
    eventually("it waits", lambda: MISSING in single.shell(1, "journalctl -u etcd -o cat"), 30)
    assert not single.has_process(1)
    assert facts(single)["unmounted"][0]["would_hide"] == "/data/etcd/member"

    follow(single, refused.stderr)
    eventually("it starts by itself", single.is_healthy)
    assert single.get(1, "key") == "on the disk"
    (hidden,) = facts(single)["hidden_data"]
    assert (hidden["mount"], hidden["is_same_member"]) == (POINT, True)
