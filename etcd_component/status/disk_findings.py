"""Findings about disks: one that is full or nearly full, and backups that outgrow theirs."""

from collections.abc import Iterable, Iterator

from etcd_component.advice.remedy import Remedy
from etcd_component.advice.text import Text
from etcd_component.shared.space.disk import Disk, free_space, make_room_for_backups
from etcd_component.shared.values.sizes import described_size
from etcd_component.status.results import Finding, RemedyKind, Row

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
    has_quorum = any(row.observed.healthy for row in rows)
    waiting = {row.name for row in rows if full and not has_quorum and _only_waits(row)}
    for finding in others:
        is_symptom = finding.key in _SYMPTOMS and finding.member in full | waiting
        # A repair has to write to that disk too.
        if not (is_symptom or (finding.member in full and finding.kind == RemedyKind.REPAIR)):
            yield finding


def _only_waits(row: Row) -> bool:
    return row.is_waiting or (row.facts is not None and row.facts.unit == "active")


def _findings(row: Row, unit: str, disk: Disk) -> Iterator[Finding]:
    is_running = unit == "active"
    if disk.is_full(is_running=is_running):
        state = "is about to stop" if is_running else "cannot run"
        problem = Text("its data disk is full, so etcd {state}: {disk}", state=state, disk=disk)
        remedy = Remedy(
            "{free}{then}",
            free=free_space(disk, row.name),
            then="; systemd then starts etcd again, with its data" if unit == "activating" else "",
        )
        yield Finding(FULL, problem, remedy, row.name)
    elif disk.data and disk.free < disk.comfortable:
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
