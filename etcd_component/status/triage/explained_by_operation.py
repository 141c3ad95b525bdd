"""The pure filter that hides the findings that a restore or a half-done operation explains."""

from collections.abc import Iterator

from etcd_component.shared.diagnosis.finding_type import Condition, Trait
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.findings.nodes.inspection import DATA_LOST
from etcd_component.status.findings.nodes.units import UNIT_DOWN
from etcd_component.status.findings.operations.restores import (
    members_missing_restore,
    report_former_cluster,
)
from etcd_component.status.results import ClusterView, RemedyKind, Row, StatusFinding

_REMOVALS = frozenset({Operation.SHRINK, Operation.DESTROY})


def hide_by_pending_restarts(view: ClusterView) -> Iterator[StatusFinding]:
    """Omit what the next update fixes anyway, when it restarts the member."""
    pending = {
        each.name for each in view.cluster.members if each.files and not each.files.rolled_out
    }
    for finding in view.findings:
        if not (finding.member in pending and Condition.PENDING_RESTART in finding.type.hidden_by):
            yield finding


def hide_by_restore(view: ClusterView) -> Iterator[StatusFinding]:
    """Omit what a restore causes or will fix, and the findings of members that missed a restore.

    If a declared member has missed a restore and any member runs with the former data, omit all
    findings.
    """
    if view.cluster.restoring:
        yield from (
            finding
            for finding in view.findings
            if finding.kind not in {RemedyKind.REPAIR, RemedyKind.REJOIN}
            and Condition.RESTORE not in finding.type.hidden_by
        )
        return
    missed = members_missing_restore(view.observation)
    # If declared members may run in both the former and the restored cluster, no finding can be
    # trusted, because the member list may have come from the former cluster.
    if not (missed and any(report_former_cluster(view.observation, missed))):
        yield from (finding for finding in view.findings if finding.member not in missed)


def hide_by_unfinished(view: ClusterView) -> Iterator[StatusFinding]:
    """Omit the drift that a half-done operation explains."""
    recorded = view.cluster.situation.under_way
    by_name = {row.name: row for row in view.rows}
    for finding in view.findings:
        if not _is_explained(finding, by_name.get(finding.member), recorded, view.rows):
            yield finding


def _is_explained(
    finding: StatusFinding, row: Row | None, recorded: frozenset[Operation], rows: tuple[Row, ...]
) -> bool:
    if row is None or row.declared is None:
        return False
    if any(each.is_handed_back for each in rows):
        if row.has_lost_agent:
            return finding.kind is not RemedyKind.MANUAL or Trait.DATA_LOSS in finding.type.traits
        if Condition.HAND_BACK in finding.type.hidden_by:
            return True
    if row.is_changing and not recorded.isdisjoint(_REMOVALS):
        is_advice_to_reinstall = row.is_bare and finding.kind is not RemedyKind.MANUAL
        if (
            Condition.REMOVAL in finding.type.hidden_by
            or is_advice_to_reinstall
            or not row.declared.is_installed
        ):
            return True
    # Keep the findings of a node that has lost its files (`is_bare`). The next update would not
    # reinstall them, because the state records those steps as done.
    return bool(recorded) and not row.is_bare and _is_explained_by_update(finding, row, recorded)


def _is_explained_by_update(
    finding: StatusFinding, row: Row, recorded: frozenset[Operation]
) -> bool:
    if Condition.UPDATE in finding.type.hidden_by:
        return True
    if finding.type is UNIT_DOWN and row.facts and row.facts.crash and row.facts.data == "whole":
        return False
    if finding.type is DATA_LOST and finding.kind is RemedyKind.MANUAL and finding.steps:
        return False  # No rejoin can fix the lost data now.
    if Condition.CHANGING_MEMBERSHIP in finding.type.hidden_by:
        # A destroy stops no member before it uninstalls it. So a destroy explains these findings
        # only for a member that has left the member list.
        return row.is_changing and (Operation.DESTROY not in recorded or row.is_unlisted)
    files = row.declared.files if row.declared else None
    return Condition.CHANGING_FILES in finding.type.hidden_by and not (files and files.rolled_out)
