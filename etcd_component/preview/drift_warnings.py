"""A preview's warnings about drift, and about an update that the nodes would refuse.

Drift is a difference between a node and what the last update installed.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.message import MEMBER_DOWN, Message, Rank
from etcd_component.advice.remedy import NO_REMEDY
from etcd_component.advice.text import Text
from etcd_component.plan.types import ClusterPlan
from etcd_component.preview import split_brain
from etcd_component.preview.gates import refusals
from etcd_component.shared.diagnosis.finding_type import Trait
from etcd_component.shared.diagnosis.network_causes import PACKET_LOSS
from etcd_component.status.findings.machines.local_clock import LOCAL_CLOCK
from etcd_component.status.findings.members.health import NOT_HEALTHY
from etcd_component.status.findings.members.no_answer import NOT_INSPECTED, SSH_LIMIT
from etcd_component.status.output.repeats import without_repeats
from etcd_component.status.results import Report, StatusFinding

_MAX_FINDINGS = 12


def warnings(report: Report, plan: ClusterPlan) -> Iterator[Message]:
    """Yield one warning with all drift, and one for each reason why the nodes would refuse.

    If no member is reachable from here, as behind a bastion, only findings about nodes count.
    """
    reached = any(row.observed.reached for row in report.rows)
    findings = [finding for finding in report.findings if _is_drift(finding, reached=reached)]
    if plan.restore:
        # The restore is the fix, so drop the findings' own advice. That advice would compete with
        # the restore, or tell the user to start a lost machine.
        findings = [
            replace(each, remedy=NO_REMEDY, alternative=NO_REMEDY)
            for each in findings
            if each.type is not NOT_HEALTHY
        ]
    # A split brain or a lost quorum makes the warnings urgent, except in a restore, which ends both
    # and has its own warnings.
    is_failing = (report.sides or (reached and not report.has_quorum)) and not plan.restore
    rank = Rank.URGENT if is_failing else Rank.WARNING
    if findings:
        yield replace(_drift_warning(report, plan, findings), rank=rank)
    yield from map(Message, _notes_on_updates(report))
    place = f"cluster {report.cluster.name}: "
    for loss in split_brain.losses(report.sides, plan):
        yield Message(place + loss, code="split-brain-loss", rank=Rank.URGENT)
    if reached:
        for reason in refusals(report, plan):
            text = place + "the nodes would refuse this update: " + reason
            yield Message(text, code="refusal", rank=rank)


def _drift_warning(report: Report, plan: ClusterPlan, findings: Sequence[StatusFinding]) -> Message:
    if all(finding.type is NOT_INSPECTED for finding in findings):
        verdict = "was not fully checked for drift"
        if not any(row.ssh_failure for row in report.rows):
            verdict += Text(" ({etcd-cluster:status} waits longer)")
    elif plan.restore:
        verdict = "has these problems before the restore"
    elif report.sides or any(each.trouble or each.type is PACKET_LOSS for each in findings):
        verdict = Text("is in trouble ({etcd-cluster:status} shows how to fix it)")
    else:
        verdict = Text("has drifted ({etcd-cluster:status} shows how to fix it)")
    distinct, lines = [*without_repeats(findings)], []
    for finding in distinct[:_MAX_FINDINGS]:
        lines += [finding.line, *(f"    {line}" for line in finding.diff)]
    if len(distinct) > _MAX_FINDINGS:
        lines.append(f"... and {len(distinct) - _MAX_FINDINGS} more")
    # List the members that are down and whose outage a shown finding explains, so that they get no
    # separate warning.
    explained = {each.member for each in distinct[:_MAX_FINDINGS] if _explains_outage(each)}
    down = [row.name for row in report.rows if row.name in explained and not row.observed.reached]
    return Message(
        f"cluster {report.cluster.name} " + verdict + ":",
        details=tuple(lines),
        code=MEMBER_DOWN if down else "drift",
        subjects=tuple(down),
    )


def _explains_outage(finding: StatusFinding) -> bool:
    return Trait.OUTAGE in finding.type.traits or finding.member in finding.explains


def _notes_on_updates(report: Report) -> Iterator[str]:
    for kind in (SSH_LIMIT, LOCAL_CLOCK):
        if notes := [each for each in report.findings if each.note and each.type is kind]:
            yield replace(notes[0], member=", ".join(each.member for each in notes)).line


def _is_drift(finding: StatusFinding, *, reached: bool) -> bool:
    if finding.note or Trait.NOT_IN_PREVIEW in finding.type.traits:
        return False
    return reached or Trait.NEEDS_CONNECTION not in finding.type.traits
