"""The pure filter that puts causes first, and removes their symptoms' own remedies."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import groupby

from etcd_component.advice.remedy import NO_REMEDY, Action, by_hand
from etcd_component.shared.diagnosis.finding_type import Trait
from etcd_component.shared.operations.operations import Trouble
from etcd_component.status.findings.members.no_answer import NO_ANSWER
from etcd_component.status.results import ClusterView, StatusFinding

SEE_CAUSE = by_hand(Action.REFER, "fix its cause first")


def put_causes_first(view: ClusterView) -> Iterator[StatusFinding]:
    """Put the causes before the other findings, and let each symptom refer to its cause."""
    rows, findings = view.rows, view.findings
    causes = [finding for finding in findings if finding.is_cause]
    ailing = {name for cause in causes for name in cause.explains}
    if causes and not any(row.observed.healthy for row in rows):
        ailing |= {row.name for row in rows if row.is_waiting or not row.observed.error}
    yield from causes
    for finding in _put_no_answer_last(each for each in findings if not each.is_cause):
        has_cause = finding.member in ailing if finding.member else bool(causes)
        is_symptom = has_cause and Trait.SYMPTOM in finding.type.traits
        yield replace(finding, remedy=SEE_CAUSE) if is_symptom else finding


def _put_no_answer_last(findings: Iterable[StatusFinding]) -> Iterator[StatusFinding]:
    """Put "does not answer" after the same member's findings that explain it."""
    for _, own in groupby(findings, lambda each: each.member):
        yield from sorted(own, key=lambda each: each.type is NO_ANSWER and not each.own_steps)


def defer_to_split_brain(view: ClusterView) -> Iterator[StatusFinding]:
    """Remove all advice that would implicitly choose a side of a split brain."""
    for finding in view.findings:
        is_neutral = finding.note or finding.trouble in {Trouble.DISK_FULL, Trouble.SLOW_DISK}
        if view.sides and not is_neutral:
            yield replace(finding, remedy=SEE_CAUSE, alternative=NO_REMEDY)
        else:
            yield finding
