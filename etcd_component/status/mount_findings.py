"""Findings about mounts: a disk that is missing, and data that a mount hides."""

import shlex
from collections.abc import Iterable, Iterator
from dataclasses import replace

from etcd_component.advice.remedy import NO_REMEDY, Action, Command, Manual, Remedy, by_hand
from etcd_component.model.words import join_words
from etcd_component.shared.protocol.facts import HiddenData
from etcd_component.shared.values.times import utc
from etcd_component.status.results import Finding, RemedyKind, Row

_SYMPTOMS = {"unit-down", "no-answer", "not-joined", "disk-full", "disk-low", "backup-space"}
_LOSSES = {"data-lost", "data-broken", "wiped", "cannot-restart"}
_BY_UPDATE = {RemedyKind.REPAIR, RemedyKind.REJOIN}


def with_mounts(rows: tuple[Row, ...], others: Iterable[Finding]) -> Iterator[Finding]:
    """The findings about mounts, then the `others` that a missing disk does not explain."""
    missing = {row.name: disk for row in rows if row.facts and (disk := row.facts.missing_disk)}
    for name, disk in missing.items():
        remedy = Remedy("{fix}; then check again", fix=disk.fix(name))
        yield Finding("not-mounted", disk.problem, remedy, name, explains=(name,))
    for row in rows:
        yield from (_hidden(row, data) for data in (row.facts.hidden_data if row.facts else ()))
    voters = [row.name for row in rows if row.observed.is_voter and row.name in missing]
    has_quorum = any(row.observed.healthy for row in rows)
    for finding in others:
        if finding.member in missing:
            if finding.key not in _SYMPTOMS | _LOSSES and finding.kind not in _BY_UPDATE:
                yield finding
        elif voters and not has_quorum and finding.key in _LOSSES:
            # Its own advice would be a restore, although the missing disks have the data.
            rejoin = finding.remedy if finding.kind is RemedyKind.REJOIN else NO_REMEDY
            yield replace(finding, remedy=Remedy("{mount}", mount=mount_first(voters), then=rejoin))
        else:
            yield finding


def mount_first(members: list[str]) -> Remedy:
    """Refers to the findings about the missing disks of these members."""
    return by_hand(Action.REFER, f"first mount the disk of {join_words(members)}")


def _hidden(row: Row, data: HiddenData) -> Finding:
    copy = f"{data.mount}.hidden-{row.name}-{data.written}"
    script = f"umount -l {shlex.quote(data.mount)} && mv -T {shlex.join([data.directory, copy])}"
    what = (
        "it is a copy of this member's data, as a move to that disk leaves one"
        if data.is_same_member
        else "a restore or a join may have run without that disk, and its writes may be only there"
    )
    problem = (
        f"the mount {data.mount} hides another {data.directory}, last written"
        f" {utc(data.written)}: {what}"
    )
    remedy = Remedy(
        "run {move} on the node, which moves it to {copy} and leaves the disk mounted; then {keep}",
        move=Command(f"unshare --mount sh -c {shlex.quote(script)}", row.name),
        copy=copy,
        keep=Manual(Action.DECIDE, "decide which data to keep (see `etcd-cluster help disks`)"),
    )
    return Finding("hidden-data", problem, remedy, row.name, note=data.is_same_member)
