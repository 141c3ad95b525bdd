"""Findings that are fixed by a rejoin: the member is removed and joins again without its data."""

from etcd_component.advice.remedy import UP, Action, Edit, EditKind, Manual, Remedy
from etcd_component.etcd_api.quorum import may_remove, quorum
from etcd_component.etcd_api.versions import minor_of
from etcd_component.shared.diagnosis.finding_type import FindingType
from etcd_component.shared.members.version import advise_finishing_without, is_change
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.results import COPY_IS_KEPT, Row, StatusFinding

RESTORE = Remedy(
    "restore a snapshot",
    choose=Manual(
        Action.DECIDE,
        "choose what to restore: a member that has its data"
        " (see `etcd-cluster help restore/the-quorum-is-lost-for-good`), or a backup"
        " (see `etcd-cluster help restore/restore-the-newest-backup`)",
    ),
    restore=Edit("etcd_restore", EditKind.SET),
    up=UP,
)


def rejoin_finding(
    type_: FindingType,
    problem: str,
    row: Row,
    rows: tuple[Row, ...],
    kept: str = COPY_IS_KEPT,
) -> StatusFinding:
    """Return a finding that advises a rejoin if the other voters have a quorum without it.

    Otherwise the finding advises what to do first, or a restore.
    """
    voters = [voter for voter in rows if voter.observed.is_voter]
    healthy = sum(
        voter.observed.has_leader and not voter.observed.error
        for voter in voters
        if voter is not row
    )
    needed = quorum(len(voters) or 1)
    if voters and may_remove(len(voters), healthy):
        if first := _version_remedy(row, voters):
            return StatusFinding(type_, problem, first, row.name)
        return row.rejoin_finding(type_, problem, "remove it and let it join again", kept)
    if len(voters) == 1:
        fix = Remedy("no other member has the data: {restore}", restore=RESTORE)
    else:
        fix = Remedy(
            "a rejoin needs {count} voters healthy without it, and has {healthy}: {first}",
            count=f"{needed} of {len(voters)}",
            healthy=healthy,
            first=_no_quorum_remedy([voter for voter in voters if voter is not row], needed),
        )
    return StatusFinding(type_, problem, fix, row.name)


def _no_quorum_remedy(others: list[Row], needed: int) -> Remedy:
    """Return the advice for when the other voters have no quorum.

    A restore is advised only once the nodes show that too few voters still have their data.
    """
    if sum(not has_lost_data(voter) for voter in others) < needed:
        return Remedy("too few have their data, so {restore}", restore=RESTORE)
    return Remedy(
        "{start}; if they are lost, restore a snapshot",
        start=Manual(Action.REFER, "restart the others first"),
    )


def has_lost_data(row: Row) -> bool:
    """Return whether the member's node shows that its data is gone or unusable."""
    facts = row.facts
    if facts is None or row.observed.healthy:
        return False
    if any(each.is_of_data for each in facts.start_obstacles):
        return False  # Its process still has the data.
    if facts.missing_mount or row.is_ailing or facts.readings.unknown:
        return False  # A missing, full or unreadable disk may only look like lost data.
    return facts.stage == "lost" or facts.data in {"none", "part"} or facts.crash_kind == "data"


def _version_remedy(row: Row, voters: list[Row]) -> Remedy | None:
    """Return the remedy if a version mismatch blocks the rejoin, or else None.

    All other voters must run the minor version that the member would join with.
    """
    changes = Operation.UPGRADE, Operation.DOWNGRADE
    if not any(table.decide_on_one_member(each, Operation.REJOIN).is_refused for each in changes):
        return None
    running = {voter.observed.version for voter in voters if voter is not row} - {""}
    if len({*map(minor_of, running)}) > 1:
        fix = advise_finishing_without(row.name)
        return Remedy("it cannot rejoin while the others run different versions: {fix}", fix=fix)
    there = next(iter(running), "")
    if not (row.declared and is_change(there, row.declared.version)):
        return None
    return Remedy(
        "it must rejoin with the version of the others: set {back}, raise {rejoin}, and run {up}",
        back=Edit("etcd_version", there),
        rejoin=row.next_rejoin,
        up=UP,
    )
