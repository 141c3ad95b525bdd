"""Merging of the findings and steps that are the same on several machines."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.remedy import NO_REMEDY, Manual, Remedy, Step
from etcd_component.shared.diagnosis.finding_type import Trait
from etcd_component.ssh.diagnosis.equal_failures import MachineFailure, merge_failures
from etcd_component.status.results import Report, StatusFinding


def without_repeats(
    findings: Sequence[StatusFinding], listed: Sequence[Step] = ()
) -> Iterator[StatusFinding]:
    """Merge equal findings whose type has the trait `PRINTED_ONCE`, and yield the others as is.

    A merged finding loses its remedy if the remedy's only step is among `listed`, the steps of the
    closing "Fix".
    """
    alike = [each for each in findings if Trait.PRINTED_ONCE in each.type.traits]
    shared = merge_failures(MachineFailure(e.member, e.host, e.message) for e in alike)
    by_first = {(each.names[0], each.words): each for each in shared}
    for finding in findings:
        if finding not in alike:
            yield finding
        elif group := by_first.get((finding.member, finding.message)):
            yield replace(
                finding,
                member=", ".join(dict.fromkeys(group.names)),
                problem=finding.problem + group.likewise,
                remedy=NO_REMEDY if _only_step(finding.remedy) in listed else finding.remedy,
            )


def steps_without_repeats(steps: Sequence[Step], report: Report) -> Iterator[Step]:
    """Merge the steps that fix the same failed login on several machines."""
    hosts = {
        step: row.ssh_host
        for row in report.rows
        if row.ssh_failure
        for step in row.ssh_failure.remedy.steps
    }
    alike = [each for each in steps if isinstance(each, Manual) and each in hosts]
    shared = merge_failures(MachineFailure("", hosts[each], each.words) for each in alike)
    likewise = {each.words: each.likewise for each in shared}
    for step in steps:
        if not (isinstance(step, Manual) and step in alike):
            yield step
        elif step.words in likewise:
            yield replace(step, words=step.words + likewise[step.words])


def _only_step(remedy: Remedy) -> object:
    """Return the step of a remedy that `by_hand` made; None if text was added to the remedy."""
    return remedy.values["step"] if remedy.template == "{step}" else None
