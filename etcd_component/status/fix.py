"""Chooses the steps that close a report: those for the finding to deal with first. Pure."""

from etcd_component.advice.remedy import UP, Edit, Step
from etcd_component.status.results import RemedyKind, Report


def steps_of(report: Report) -> tuple[Step, ...]:
    """What to do now, in order; empty if there is nothing to do."""
    first = next((each for each in report.findings if each.steps and not each.note), None)
    if first is None:
        return ()
    return first.steps if first.kind is RemedyKind.MANUAL else (*counters(report), UP)


def counters(report: Report) -> list[Edit]:
    """The raised counters that the findings ask for, at most one for each host."""
    raised = {
        (step.instance, step.parameter): step
        for finding in report.findings
        for step in finding.steps
        if isinstance(step, Edit)
    }
    # A rejoin installs all files again, so it needs no repair.
    edits = (
        raised.get((row.name, "etcd_rejoin")) or raised.get((row.name, "etcd_repair"))
        for row in report.rows
        if row.declared
    )
    return [edit for edit in edits if edit]
