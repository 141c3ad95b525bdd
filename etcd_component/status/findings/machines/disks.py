"""Findings on disks that are nearly full, and on backups that outgrow their disk."""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.finding_type import Condition, FindingType, Section
from etcd_component.shared.space.disk import Disk, advise_on_backup_space, advise_on_full_disk
from etcd_component.shared.values.sizes import format_size
from etcd_component.status.results import ClusterView, Row, StatusFinding

DISK_LOW = FindingType(
    "disk-low",
    Section.DISKS,
    "Less than a tenth of the data disk is free while etcd may need more, or less than the"
    " database and 192 MiB.",
    hidden_by=Condition.FAILED_DISK | Condition.MISSING_MOUNT,
)
BACKUP_SPACE = FindingType(
    "backup-space",
    Section.DATABASE,
    "Local backups [will outgrow their disk](../operations/backup.md#when-a-disk-is-too-small).",
    hidden_by=Condition.UNREADABLE_DISK | Condition.MISSING_MOUNT,
)


def space_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report disks that are nearly full, or too small for the planned backups."""
    for row in view.rows:
        for disk in row.facts.disks if row.facts else ():
            yield from _disk_findings(row, disk)


def _disk_findings(row: Row, disk: Disk) -> Iterator[StatusFinding]:
    if disk.data and disk.free < disk.comfortable:
        problem = Text("its data disk is nearly full: {disk}", disk=disk)
        yield StatusFinding(DISK_LOW, problem, advise_on_full_disk(disk, row.name), row.name)
    if disk.backups and disk.backups.planned > disk.backup_room:
        problem = Text(
            "its backups grow to {planned}, but may take only {room} of the disk {disk}, and then"
            " fail",
            planned=format_size(disk.backups.planned),
            room=format_size(disk.backup_room),
            disk=disk,
        )
        yield StatusFinding(BACKUP_SPACE, problem, advise_on_backup_space(disk, row.name), row.name)
