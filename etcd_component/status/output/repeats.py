"""One line for the equal findings of several machines, and one for their equal steps."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.remedy import NO_REMEDY, Manual, Step
from etcd_component.shared.diagnosis.finding_type import Trait
from etcd_component.ssh.equal_failures import MachineFailure, host_in, merged
from etcd_component.status.results import Finding, Report


def hosts_of(report: Report) -> list[str]:
    """Return the addresses by which a failed login names the machines of a cluster."""
    return [each.login.host for each in report.cluster.members if each.login]


def without_repeats(
    findings: Sequence[Finding], hosts: Sequence[str], fix: Sequence[Step] = ()
) -> Iterator[Finding]:
    """Merge equal findings if their type asks for that, and omit a remedy that `fix` repeats."""
    alike = [each for each in findings if Trait.PRINTED_ONCE in each.type.traits]
    shared = merged(MachineFailure(e.member, host_in(e.message, hosts), e.message) for e in alike)
    by_first = {(each.names[0], each.words): each for each in shared}
    in_fix = {each.words for each in fix if isinstance(each, Manual)}
    for finding in findings:
        if finding not in alike:
            yield finding
        elif group := by_first.get((finding.member, finding.message)):
            yield replace(
                finding,
                member=", ".join(dict.fromkeys(group.names)),
                problem=finding.problem + group.likewise,
                remedy=NO_REMEDY if {finding.remedy} <= in_fix else finding.remedy,
            )


def steps_without_repeats(steps: Sequence[Step], report: Report) -> Iterator[Step]:
    """Merge the steps that mend the same failed login on several machines."""
    of_logins = [s for row in report.rows if row.ssh_failure for s in row.ssh_failure.remedy.steps]
    alike = [each for each in steps if isinstance(each, Manual) and each in of_logins]
    hosts = hosts_of(report)
    shared = merged(MachineFailure("", host_in(e.words, hosts), e.words) for e in alike)
    likewise = {each.words: each.likewise for each in shared}
    for step in steps:
        if not (isinstance(step, Manual) and step in alike):
            yield step
        elif step.words in likewise:
            yield replace(step, words=step.words + likewise[step.words])
