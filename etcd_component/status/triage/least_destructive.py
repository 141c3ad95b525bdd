"""The rule that the closing Fix is the least destructive step that works now.

It looks at the members and at the steps, and not at what a finding is about, so it holds for all
findings. Nothing here performs I/O.
"""

from collections.abc import Sequence
from dataclasses import replace

from etcd_component.advice.remedy import NO_REMEDY, UP, Action, Command, Edit, Manual, Step
from etcd_component.plan.destroy import erased_members
from etcd_component.shared.diagnosis.finding_type import Section, Urgency
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.findings.members.rejoin_advice import RESTORE, has_lost_data
from etcd_component.status.results import Report, Row, StatusFinding

_SNAPSHOT = "./snapshot.db"
_KEEP_MEMBERS = frozenset({Operation.HAND_BACK, Operation.ADOPTION})
"""The operations in which a destroy leaves the members running under their former tool."""


def without_removal(finding: StatusFinding, report: Report) -> StatusFinding:
    """Return the finding without its advice to remove the cluster, if a quorum serves."""
    if not report.has_quorum or report.situation.under_way & _KEEP_MEMBERS:
        return finding
    if erased_members.removes_cluster(finding.alternative):
        finding = replace(finding, alternative=NO_REMEDY)
    if erased_members.removes_cluster(finding.remedy):
        finding = replace(finding, remedy=finding.alternative, alternative=NO_REMEDY)
    return finding


def starts_for_quorum(report: Report) -> list[Step]:
    """Return the steps that start the stopped members, if that brings the quorum back."""
    is_split = any(each.type.urgency is Urgency.SPLIT_BRAIN for each in report.findings)
    if report.has_quorum or report.sides or report.cluster.restoring or is_split:
        return []
    voters, steps = [row for row in report.rows if row.observed.is_voter], starts(report)
    running = [row for row in voters if _is_running(row) and not row.is_ailing]
    return steps if len(running) + len(steps) >= report.quorum else []


def starts(report: Report) -> list[Step]:
    """Return the steps that start the voters which were merely stopped."""
    voters = (row for row in report.rows if row.observed.is_voter)
    stopped = (row for row in voters if _is_merely_stopped(row, report))
    # Without `--no-block`, the first start would wait for a quorum that needs the next one.
    return [Command(f"systemctl start --no-block {row.unit}", row.name) for row in stopped]


def _is_running(row: Row) -> bool:
    is_active = row.facts is not None and row.facts.unit == "active"
    return is_active or row.is_waiting or not row.observed.error


def _is_merely_stopped(row: Row, report: Report) -> bool:
    """Return whether etcd was stopped, and would start with the stack's files and its own data."""
    facts = row.facts
    if facts is None or facts.crash or facts.unit not in {"inactive", "failed"}:
        return False
    # A destroy marks all members as changing, but changes none until it uninstalls it.
    if row.is_changing and not report.is_being_destroyed:
        return False
    own = (each for each in report.findings if each.member == row.name)
    is_unsafe = row.is_ailing or any(e.diff or e.type.section is Section.REJOIN for e in own)
    is_installed = bool(facts.unit_file and facts.reported) and not facts.missing_mount
    return row.may_start and is_installed and not is_unsafe


def has_lost_all_data(report: Report) -> bool:
    """Return whether each member's node shows that its data is gone or unusable."""
    return bool(report.rows) and all(map(has_lost_data, report.rows))


def _keeps_backups(row: Row) -> bool:
    return bool(row.facts and (row.facts.backups or row.facts.has_unreadable_backup_settings))


def with_restore_source(steps: Sequence[Step], report: Report) -> list[Step]:
    """Replace the advice to choose a restore with the edit, if the nodes leave no choice.

    The last member that has its data is newer than any backup.
    """
    left = [row for row in report.rows if not has_lost_data(row)]
    if tuple(steps) != RESTORE.steps or report.has_quorum or len(left) > 1:
        return [*steps]
    first: list[Step] = []
    if left:
        if not (left[0].may_start and left[0].observed.is_voter):
            return [*steps]
        source = left[0].name
    elif report.is_being_destroyed and report.cluster.has_final_snapshots:
        first, source = [erased_members.COPY_FINAL_SNAPSHOT], erased_members.FINAL_FILE
    elif report.cluster.keeps_backups_elsewhere or any(map(_keeps_backups, report.rows)):
        source = "latest"
    else:
        words = f"no node has backups, so copy a snapshot that you have saved to {_SNAPSHOT}"
        first, source = [Manual(Action.OTHER, words)], _SNAPSHOT
    return [*first, Edit("etcd_restore", {"from": source, "number": report.next_restore}), UP]
