"""Findings about disks: one that is nearly full, and backups that outgrow theirs."""

from collections.abc import Iterable, Iterator

from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.disks import ERRORS, FULL, HANGS, QUOTA, READ_ONLY
from etcd_component.shared.space.disk import Disk, free_space, make_room_for_backups
from etcd_component.shared.values.sizes import described_size
from etcd_component.status.results import Finding, RemedyKind, Row

_UNUSABLE = {FULL, HANGS, ERRORS, READ_ONLY, QUOTA}
_SYMPTOMS = {"unit-down", "data-broken", "no-answer", "not-healthy", "lag"}
_OF_UNREADABLE = {"data-lost", "wiped", "cannot-restart", "backup-space"}
"""A disk that cannot be read looks empty."""


def with_disks(rows: tuple[Row, ...], others: Iterable[Finding]) -> Iterator[Finding]:
    """The warnings about space and the `others`, but for those that an unusable disk explains."""
    findings = [
        *(
            each
            for row in rows
            if row.facts
            for disk in row.facts.disks
            for each in _findings(row, disk)
        ),
        *others,
    ]
    unusable = {finding.member for finding in findings if finding.key in _UNUSABLE}
    unreadable = {finding.member for finding in findings if finding.key == ERRORS}
    # Without a quorum, a member with a good disk waits for those that have none.
    has_quorum = any(row.observed.healthy for row in rows)
    waiting = {row.name for row in rows if unusable and not has_quorum and _only_waits(row)}
    for finding in findings:
        if finding.member in unreadable and finding.key in _OF_UNREADABLE:
            continue
        if finding.member in unusable | waiting and finding.key in _SYMPTOMS:
            continue
        # A repair has to write to that disk too.
        is_moot = finding.kind == RemedyKind.REPAIR or finding.key == "disk-low"
        if not (finding.member in unusable and is_moot):
            yield finding


def _only_waits(row: Row) -> bool:
    return row.is_waiting or (row.facts is not None and row.facts.unit == "active")


def _findings(row: Row, disk: Disk) -> Iterator[Finding]:
    if disk.data and disk.free < disk.comfortable:
        problem = Text("its data disk is nearly full: {disk}", disk=disk)
        yield Finding("disk-low", problem, free_space(disk, row.name), row.name)
    if disk.backups and disk.backups.planned > disk.backup_room:
        problem = Text(
            "its backups grow to {planned}, but may take only {room} of the disk {disk}, and then"
            " fail",
            planned=described_size(disk.backups.planned),
            room=described_size(disk.backup_room),
            disk=disk,
        )
        yield Finding("backup-space", problem, make_room_for_backups(disk, row.name), row.name)
