"""Filters that hide the findings which are only symptoms of a fault, such as a failed disk.

Each `FindingType` names the faults that hide it in `hidden_by`, and the checks on the node (probes)
that it depends on in `needs`.
"""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.advice.remedy import NO_REMEDY, Action, Remedy, by_hand
from etcd_component.shared.diagnosis.disks import DISK_ERRORS
from etcd_component.shared.diagnosis.finding_type import Condition, Trait
from etcd_component.status.findings.machines.mounts import advise_mounting_first
from etcd_component.status.findings.members.lost_writes import crashed_leaders, members_ahead
from etcd_component.status.findings.nodes.preinstalled import replaced_version
from etcd_component.status.findings.nodes.units import UNIT_DOWN
from etcd_component.status.results import ClusterView, RemedyKind, Row, StatusFinding


def hide_by_lost_writes(view: ClusterView) -> Iterator[StatusFinding]:
    """Omit the crashes caused by a member that has writes which the others lost."""
    affected = {*members_ahead(view.rows), *crashed_leaders(view.rows)}
    for finding in view.findings:
        if not (finding.member in affected and Condition.LOST_WRITES in finding.type.hidden_by):
            yield finding


def hide_by_failed_disks(view: ClusterView) -> Iterator[StatusFinding]:
    """Omit what a failed disk explains, and repairs, which would have to write to that disk."""
    failed = {each.member for each in view.findings if Trait.DISK_FAILURE in each.type.traits}
    is_stalled = bool(failed) and not any(row.observed.healthy for row in view.rows)
    affected = {
        Condition.FAILED_DISK: failed,
        Condition.FAILED_PEER_DISK: {
            row.name for row in view.rows if is_stalled and _only_waits(row)
        },
        Condition.UNREADABLE_DISK: {
            each.member for each in view.findings if each.type is DISK_ERRORS
        },
    }
    for finding in view.findings:
        if any(
            finding.member in affected[each] for each in affected if each in finding.type.hidden_by
        ):
            continue
        if not (finding.member in failed and _needs_disk_for(finding, RemedyKind.REPAIR)):
            yield finding


def _only_waits(row: Row) -> bool:
    return row.is_waiting or (row.facts is not None and row.facts.unit == "active")


def _needs_disk_for(finding: StatusFinding, *cures: RemedyKind) -> bool:
    return finding.kind in cures and Trait.INDEPENDENT_OF_DISK not in finding.type.traits


def hide_by_missing_mounts(view: ClusterView) -> Iterator[StatusFinding]:
    """Omit the findings that an unmounted disk explains.

    If there is no quorum while a voter's disk is unmounted, advice that may suggest a restore is
    replaced by the advice to mount that disk first, because it may still have the data.
    """
    missing = {row.name for row in view.rows if row.facts and row.facts.missing_disk}
    voters = [row.name for row in view.rows if row.observed.is_voter and row.name in missing]
    has_quorum = any(row.observed.healthy for row in view.rows)
    for finding in view.findings:
        if finding.member in missing:
            is_moot = _needs_disk_for(finding, RemedyKind.REPAIR, RemedyKind.REJOIN)
            if not (is_moot or Condition.MISSING_MOUNT in finding.type.hidden_by):
                yield finding
        elif voters and not has_quorum and Trait.MAY_ADVISE_RESTORE in finding.type.traits:
            rejoin = finding.remedy if finding.kind is RemedyKind.REJOIN else NO_REMEDY
            yield replace(
                finding, remedy=Remedy("{mount}", mount=advise_mounting_first(voters), then=rejoin)
            )
        else:
            yield finding


def hide_by_replaced_programs(view: ClusterView) -> Iterator[StatusFinding]:
    """Omit the drift that another version of a preinstalled etcd explains."""
    replaced = {row.name for row in view.rows if replaced_version(row)}
    for finding in view.findings:
        if not (
            finding.member in replaced and Condition.REPLACED_PROGRAM in finding.type.hidden_by
        ):
            yield finding


def hide_by_failed_probes(view: ClusterView) -> Iterator[StatusFinding]:
    """Omit findings that rest on a default value, because their probe was late or has failed."""
    unknown = {row.name: row.facts.readings.unknown for row in view.rows if row.facts}
    for finding in view.findings:
        probes = {each.probe for each in unknown.get(finding.member, ())}
        if probes.intersection(finding.type.needs):
            continue
        if finding.type is UNIT_DOWN and "journal" in probes:
            unit = next(row.unit for row in view.rows if row.name == finding.member)
            words = f"see `systemctl status {unit}` on {finding.member} for why etcd is down"
            yield replace(finding, remedy=by_hand(Action.LOOK, words, finding.member))
        else:
            yield finding
