"""Disks that hold a member's data and its backups."""

from etcd_component.shared.backups.backup import Keep
from etcd_component.shared.space.disk import BACKUPS, Disk, DiskUse, Footprint, LocalBackups

MIB, GIB = 1 << 20, 1 << 30
DEFAULT = Keep(last=3, hourly=24, daily=7, weekly=8)


def disk(size, free, database, quota=8 * GIB, stored=0, keep=DEFAULT):
    """A disk with one member, its data and its backups."""
    return Disk(
        "/",
        size,
        free,
        (Footprint(database, 128 * MIB, quota),),
        (DiskUse(BACKUPS, "/var/backups/etcd", stored),),
        LocalBackups(stored, database, keep),
        "/data/etcd",
    )
