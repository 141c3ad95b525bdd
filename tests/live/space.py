"""Fills a cluster's quota or a node's disk."""

from __future__ import annotations

import pytest

from dev.clients.etcdctl import EtcdctlClient
from dev.clients.gateway import Member, encoded
from dev.walk.machine import LOOP_DEVICES
from etcd_component.etcd_api.errors import ApiError

DIRECTORIES = "/data /var/backups/etcd /var/lib/etcd-node"
SMALL_DISK = f"""set -e
{LOOP_DEVICES}
truncate -s 800M /small.img
mkfs.ext4 -q -m 0 /small.img
mkdir /small
mount -o loop /small.img /small
systemctl stop etcd_backup.timer etcd_backup.service etcd
for directory in {DIRECTORIES}; do
  cp -a --parents $directory /small
  find $directory -mindepth 1 -delete
  mount --bind /small$directory $directory
done
systemctl start --no-block etcd
"""
"""Without reserved blocks, so that root finds it as full as etcd does."""
FILL = """fallocate -l $(df -B1 --output=avail /small | tail -n 1) /small/full
head -c 64M /dev/zero >>/small/full"""


def fill(client: EtcdctlClient, key: str = "blob") -> None:
    """Write until the quota is reached; `key` may contain `{}` for a number."""
    access = client.access()
    member = Member(access.urls[0], access)
    access.renew("", member)
    value = encoded("x" * 30_000)
    bodies = ({"key": encoded(key.format(number)), "value": value} for number in range(2000))
    with pytest.raises(ApiError, match="space exceeded"):
        list(map(member.call, ["kv/put"] * 2000, bodies))
