"""Findings on disks that are not mounted, and on data that a mount hides."""

import shlex
from collections.abc import Iterator

from etcd_component.advice.remedy import Action, Command, Manual, Remedy, by_hand
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity, Trait
from etcd_component.shared.protocol.facts import HiddenData
from etcd_component.shared.values.times import format_utc
from etcd_component.status.results import ClusterView, Row, StatusFinding
from etcd_component.text.words import join_words

NOT_MOUNTED = FindingType(
    "not-mounted",
    Section.DISKS,
    "A disk of the member's data, configuration or programs [is not"
    " mounted](../plan/nodes.md#missing-disks).",
    traits=Trait.OUTAGE,
)
HIDDEN_DATA = FindingType(
    "hidden-data",
    Section.DISKS,
    "A mount [hides a member's data](../plan/nodes.md#data-under-a-mount). It is a note if that"
    " is a copy of the same member.",
    severity=Severity.EITHER,
)


def mount_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report disks that are not mounted, then data that a mount hides."""
    for row in view.rows:
        if row.facts and (disk := row.facts.missing_disk):
            remedy = Remedy("{fix}; then check again", fix=disk.fix(row.name))
            yield StatusFinding(NOT_MOUNTED, disk.problem, remedy, row.name, explains=(row.name,))
    for row in view.rows:
        yield from (
            _hidden_data_finding(row, data) for data in (row.facts.hidden_data if row.facts else ())
        )


def advise_mounting_first(members: list[str]) -> Remedy:
    """Return a remedy that refers to the findings about these members' missing disks."""
    return by_hand(Action.REFER, f"first mount the disk of {join_words(members)}")


def _hidden_data_finding(row: Row, data: HiddenData) -> StatusFinding:
    copy = f"{data.mount}.hidden-{row.name}-{data.written}"
    script = f"umount -l {shlex.quote(data.mount)} && mv -T {shlex.join([data.directory, copy])}"
    what = (
        "it is a copy of this member's data, as a move to that disk leaves one"
        if data.is_same_member
        else "a restore or a join may have run without that disk, and its writes may be only there"
    )
    problem = (
        f"the mount {data.mount} hides another {data.directory}, last written"
        f" {format_utc(data.written)}: {what}"
    )
    remedy = Remedy(
        "run {move} on the node, which moves it to {copy} and leaves the disk mounted; then {keep}",
        move=Command(f"unshare --mount sh -c {shlex.quote(script)}", row.name),
        copy=copy,
        keep=Manual(
            Action.DECIDE,
            "decide which data to keep (see `etcd-cluster help nodes/data-under-a-mount`)",
        ),
    )
    return StatusFinding(HIDDEN_DATA, problem, remedy, row.name, note=data.is_same_member)
