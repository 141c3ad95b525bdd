"""Findings on an inspected node: its claim, data, files and units.

The claim is the file that names the node's stack, so that no other stack changes the node.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.shared.adoption.adoption_record import FINISHED, SWITCHED
from etcd_component.shared.diagnosis.finding_type import (
    Condition,
    FindingType,
    Section,
    Severity,
    Trait,
)
from etcd_component.shared.protocol.facts import NO_CONFIGURATION, Facts
from etcd_component.status.collect.desired import Files
from etcd_component.status.findings.members.next_start import start_findings
from etcd_component.status.findings.members.rejoin_advice import rejoin_finding
from etcd_component.status.findings.nodes.files import (
    SETTINGS,
    exporter_findings,
    fence_findings,
    file_findings,
    former_tool_findings,
)
from etcd_component.status.findings.nodes.python import python_findings
from etcd_component.status.findings.nodes.services import service_findings
from etcd_component.status.findings.nodes.units import unit_findings
from etcd_component.status.results import RUN_UPDATE, Row, StatusFinding

OWNER = FindingType(
    "owner",
    Section.OTHER,
    "Another stack uses the same machine, or has [adopted"
    " it](../emergencies/lost-state.md#the-former-stack). If no stack claims it, raise"
    " `etcd_repair`.",
)
DEPENDENT_UNIT = FindingType(
    "dependent-unit",
    Section.PROCESSES,
    "[Another unit depends on etcd's](../plan/nodes.md#units-that-depend-on-etcds), so"
    " systemd may stop it together with the member.",
    traits=Trait.PRINTED_ONCE,
    severity=Severity.NOTE,
)
PROGRAM = FindingType(
    "program",
    Section.REPAIR,
    "The agent was modified or is missing.",
    hidden_by=Condition.CHANGING_FILES,
)
FORMER_UNIT = FindingType(
    "former-unit",
    Section.REPAIR,
    "A [hand-back](../move-in/adoption.md#hand-the-cluster-back) was interrupted.",
    hidden_by=Condition.HAND_BACK | Condition.CHANGING_MEMBERSHIP,
)
VERSION_LINKED = FindingType(
    "version-linked",
    Section.REPAIR,
    "Another version of etcd is installed, or its binary does not run.",
    hidden_by=Condition.CHANGING_FILES | Condition.PENDING_RESTART | Condition.REPLACED_PROGRAM,
    needs=("binary",),
)
NOT_FINISHED = FindingType(
    "not-finished",
    Section.UPDATE,
    "An update [failed or was interrupted](#half-done-operations) before the member was complete.",
    traits=Trait.NOT_IN_PREVIEW,
    hidden_by=Condition.RESTORE | Condition.REMOVAL,
)
REINSTALLED = FindingType(
    "reinstalled",
    Section.REPAIR,
    "The system was reinstalled, and the data directory still holds the member.",
    traits=Trait.OUTAGE,
    needs=("mounts", "data"),
)
WIPED = FindingType(
    "wiped",
    Section.REJOIN,
    "All files are gone from the node.",
    traits=Trait.OUTAGE | Trait.DATA_LOSS | Trait.MAY_ADVISE_RESTORE,
    hidden_by=Condition.UNREADABLE_DISK | Condition.MISSING_MOUNT | Condition.RESTORE,
    needs=("mounts", "data"),
)
DATA_LOST = FindingType(
    "data-lost",
    Section.REJOIN,
    "The data directory holds no member.",
    traits=Trait.OUTAGE | Trait.DATA_LOSS | Trait.MAY_ADVISE_RESTORE,
    hidden_by=(
        Condition.UNREADABLE_DISK
        | Condition.MISSING_MOUNT
        | Condition.RESTORE
        | Condition.CHANGING_MEMBERSHIP
    ),
    needs=("mounts", "data"),
)
NOT_JOINED = FindingType(
    "not-joined",
    Section.UPDATE,
    "An update ended before the member had joined.",
    traits=Trait.SYMPTOM | Trait.NOT_IN_PREVIEW,
    hidden_by=Condition.MISSING_MOUNT | Condition.RESTORE | Condition.CHANGING_MEMBERSHIP,
)


_DELETE_STACK = by_hand(
    Action.DECIDE,
    Text(
        "if the other stack has adopted the cluster, delete this one by its name with"
        " {pulumi:stack rm --force}"
    ),
)


def node_findings(
    row: Row, version: str, files: Files, facts: Facts, rows: tuple[Row, ...]
) -> Iterator[StatusFinding]:
    """Report on an inspected node, which should have this version and these files."""
    # Only a member that has started can count as wiped. An instance that is not in the member list
    # has lost nothing: it never joined, or was removed.
    is_member = row.observed.listed.started if row.observed.listed else not row.is_unlisted
    # Also treat the node as wiped if it has the stack's claim but no data. A repair may have
    # reinstalled the files after the wipe.
    lacks_data = facts.stage in {NO_CONFIGURATION, "not-joined"} and facts.data in {"none", "part"}
    is_refitted = facts.owner == files.owner and lacks_data and not row.is_changing
    if is_member and (is_refitted or (row.is_bare and facts.data)):
        yield _wiped_finding(row, files, facts, rows)
        return
    if facts.owner not in {files.owner, ""}:
        message = "the node is claimed by another stack, which alone can change it"
        yield StatusFinding(OWNER, message, _DELETE_STACK, row.name, explains=(row.name,))
        return  # Its files are the other stack's, and no repair would be accepted.
    for dependent in facts.dependents:
        yield StatusFinding(DEPENDENT_UNIT, dependent.problem, dependent.fix, row.name, note=True)
    yield from python_findings(row, files, facts)
    if not facts.owner:
        yield row.repair_finding(OWNER, "the node is no longer claimed by this stack")
    if not facts.program or (files.rolled_out and facts.program != files.program):
        state = "was modified" if facts.program else "is missing"
        yield row.repair_finding(PROGRAM, f"/usr/local/sbin/etcd-node {state}")
    if facts.stage == NO_CONFIGURATION:
        yield row.repair_finding(SETTINGS, "etcd.yaml is missing")
        return
    if facts.adoption not in {"", SWITCHED, FINISHED}:
        message = "it belongs to its former unit: a hand-back or a destroy was interrupted"
        yield row.repair_finding(FORMER_UNIT, message)
        return
    yield from _data_findings(row, facts, rows, is_applied=files.rolled_out and not row.is_changing)
    drift = [
        *file_findings(row, files, facts),
        *(row.repair_finding(VERSION_LINKED, text) for text in _version_problems(version, facts)),
    ]
    if not files.rolled_out:
        message = "the last `pulumi up` ended before it had recorded this member's restart"
        yield StatusFinding(NOT_FINISHED, message, RUN_UPDATE, row.name)
    yield from start_findings(row, facts, rows, has_drift=bool(drift))
    yield from drift
    yield from unit_findings(row, facts, rows, has_drift=bool(drift or facts.harmful_changes))
    yield from exporter_findings(row, files, facts)
    yield from service_findings(row)
    yield from fence_findings(row, files, facts)
    yield from former_tool_findings(row, facts)


def _wiped_finding(row: Row, files: Files, facts: Facts, rows: tuple[Row, ...]) -> StatusFinding:
    """Return the finding for a member whose node has lost its files or its data."""
    if facts.data == "whole":
        message = (
            "its files are missing (was the system reinstalled?), but its data is still in"
            f" {files.data_dir}"
        )
        return row.repair_finding(REINSTALLED, message)
    gone = "its files and its data are" if row.is_bare else "its data is"
    problem = (
        f"the node was wiped or replaced: {gone} gone, but it is still a member of the cluster"
    )
    if row.is_bare:
        # None of this project's files are there, so the address may now belong to another machine.
        # Mention that the member's own machine may have a new address.
        problem += Text(" (if its machine only has a new address, write that in its {line})")
    return rejoin_finding(WIPED, problem, row, rows)


def _data_findings(
    row: Row, facts: Facts, rows: tuple[Row, ...], *, is_applied: bool
) -> Iterator[StatusFinding]:
    if any(each.is_of_data for each in facts.start_obstacles):
        return  # The process still has the data, and `start_findings` says how to save it.
    if facts.stage == "lost":
        content = "only a part of the member" if facts.data == "part" else "no member"
        problem = f"DATA LOST: the data directory holds {content}"
        if facts.file_system == "tmpfs":
            problem += ", and is in memory (tmpfs), which is empty after each boot: use a disk"
        else:
            problem += " (if its disk is only not mounted, mount it)"
        yield rejoin_finding(DATA_LOST, problem, row, rows)
    elif facts.stage != "joined" and facts.data == "whole" and is_applied:
        # Advise a repair, because an update without an edit would run no step.
        yield row.repair_finding(NOT_JOINED, "has not joined the cluster yet")
    elif facts.stage != "joined":
        yield StatusFinding(NOT_JOINED, "has not joined the cluster yet", RUN_UPDATE, row.name)


def _version_problems(desired: str, facts: Facts) -> Iterator[str]:
    if facts.version != desired:
        yield f"etcd {facts.version} is installed instead of {desired}"
    if not facts.reported:
        yield f"the binary of etcd {facts.version} is missing or does not run"
    elif facts.reported != facts.version:
        yield f"the binary installed as etcd {facts.version} is version {facts.reported}"
