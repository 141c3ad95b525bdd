"""Findings on members that run, but could not start again. Nothing here performs I/O."""

from collections.abc import Iterator, Sequence

from etcd_component.advice.remedy import DEFRAG, UP, Action, Edit, EditKind, Manual, Remedy, by_hand
from etcd_component.etcd_api.quorum import may_remove
from etcd_component.etcd_api.versions import defragments_unsafely
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Trait,
    Urgency,
)
from etcd_component.shared.members import next_start
from etcd_component.shared.members.next_start import StartObstacle, describe_obstacles
from etcd_component.shared.protocol.facts import Facts
from etcd_component.status.findings.members.rejoin_advice import rejoin_finding
from etcd_component.status.results import Row, StatusFinding

CANNOT_RESTART = FindingType(
    "cannot-restart",
    Section.REJOIN,
    "etcd runs, but its next start would fail for lack of a file, user, address or permission. If"
    " data is missing, take a backup before anything stops it.",
    traits=Trait.MAY_ADVISE_RESTORE,
    hidden_by=Condition.UNREADABLE_DISK | Condition.MISSING_MOUNT,
    urgency=Urgency.CANNOT_RESTART,
)

_RESTORE = Remedy(
    "restore that backup",
    choose=Manual(
        Action.DECIDE,
        "make that backup the source of a restore"
        " (see `etcd-cluster help restore/restore-the-newest-backup`)",
    ),
    restore=Edit("etcd_restore", EditKind.SET),
    up=UP,
)


def start_findings(
    row: Row, facts: Facts, rows: tuple[Row, ...], *, has_drift: bool
) -> Iterator[StatusFinding]:
    """Report what would keep a member from starting again.

    `has_drift` says whether other findings already ask for a repair of its files.
    """
    obstacles = facts.start_obstacles
    if of_data := [each for each in obstacles if each.is_of_data]:
        remedy = _data_remedy(row, facts, rows, of_data)
        yield StatusFinding(CANNOT_RESTART, describe_obstacles(of_data), remedy, row.name)
    for each in obstacles:
        if each.kind == next_start.MACHINE:
            remedy = by_hand(Action.OTHER, f"{each.cure} on {row.name}", row.name)
            yield StatusFinding(CANNOT_RESTART, describe_obstacles([each]), remedy, row.name)
        elif each.kind == next_start.INSTALLATION and not has_drift:
            yield row.repair_finding(CANNOT_RESTART, describe_obstacles([each]))


def _data_remedy(
    row: Row, facts: Facts, rows: tuple[Row, ...], obstacles: Sequence[StartObstacle]
) -> Remedy:
    voters = [each for each in rows if each.observed.is_voter]
    if not any(each.observed.healthy for each in voters):
        words = "do not stop it, and take a backup as soon as the cluster serves again"
        return by_hand(Action.REFER, words)
    if not row.observed.is_voter:
        return rejoin_finding(CANNOT_RESTART, "", row, rows).remedy
    defrag_restarts = len(voters) > 1 and defragments_unsafely(row.observed.version)
    if may_remove(len(voters), len(voters) - 1):
        cure = rejoin_finding(CANNOT_RESTART, "", row, rows).remedy
    elif not defrag_restarts and all(each.kind == next_start.DATABASE for each in obstacles):
        cure = Remedy("run {defrag}, which writes that file again", defrag=DEFRAG)
    else:
        cure = _RESTORE
    first = next_start.back_up(row.name, has_backups=bool(facts.backups))
    return Remedy("{first}; then {cure}", first=first, cure=cure)
