"""Findings about disks: one that is full or nearly full, and backups that outgrow theirs."""

from collections.abc import Iterable, Iterator

from etcd_component.advice.text import Text
from etcd_component.shared.space.disk import Disk, free_space, make_room_for_backups
from etcd_component.shared.values.sizes import described_size
from etcd_component.status.results import Finding, Remedy, Row

FULL = "disk-full"
_SYMPTOMS = {"unit-down", "data-broken", "no-answer", "not-healthy", "lag"}


def with_disks(rows: tuple[Row, ...], others: Iterable[Finding]) -> Iterator[Finding]:
    """The findings about disks, then the `others` that a full disk does not explain."""
    own = [
        finding
        for row in rows
        if row.facts
        for disk in row.facts.disks
        for finding in _findings(row, row.facts.unit, disk)
    ]
    yield from own
    full = {finding.member for finding in own if finding.key == FULL}
    # Without a quorum, a member with enough space waits for those that have none.
    has_quorum = any(row.healthy for row in rows)
    waiting = {row.name for row in rows if full and not has_quorum and _only_waits(row)}
    for finding in others:
        is_symptom = finding.key in _SYMPTOMS and finding.member in full | waiting
        # A repair has to write to that disk too.
        if not (is_symptom or (finding.member in full and finding.remedy == Remedy.REPAIR)):
            yield finding


def _only_waits(row: Row) -> bool:
    return row.is_waiting or (row.facts is not None and row.facts.unit == "active")


def _findings(row: Row, unit: str, disk: Disk) -> Iterator[Finding]:
    is_running = unit == "active"
    if disk.is_full(is_running=is_running):
        message = Text(
            "its data disk is full, so etcd {state}: {disk}; {fix}{then}",
            state="is about to stop" if is_running else "cannot run",
            disk=disk,
            fix=free_space(disk, row.name),
            then="; systemd then starts etcd again, with its data" if unit == "activating" else "",
        )
        yield Finding(FULL, message, member=row.name)
    elif disk.data and disk.free < disk.comfortable:
        message = Text(
            "its data disk is nearly full: {disk}; {fix}", disk=disk, fix=free_space(disk, row.name)
        )
        yield Finding("disk-low", message, member=row.name)
    if disk.backups and disk.backups.planned > disk.backup_room:
        message = Text(
            "its backups grow to {planned}, but may take only {room} of the disk {disk}, and then"
            " fail; {fix}",
            planned=described_size(disk.backups.planned),
            room=described_size(disk.backup_room),
            disk=disk,
            fix=make_room_for_backups(disk, row.name),
        )
        yield Finding("backup-space", message, member=row.name)
