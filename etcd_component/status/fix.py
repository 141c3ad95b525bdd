"""Chooses the steps that close a report: those for the problem to deal with first. Pure."""

import shlex
from collections.abc import Iterable, Sequence
from dataclasses import replace
from enum import IntEnum, auto

from etcd_component.advice.remedy import DEFRAG, UP, Action, Command, Edit, Manual, Step
from etcd_component.shared.members.sides import Side
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.desired import DesiredCluster
from etcd_component.status.restore_findings import TWO_CLUSTERS
from etcd_component.status.results import Finding, RemedyKind, Report
from etcd_component.status.split_findings import SPLIT_BRAIN, steps_to_keep
from etcd_component.status.start_findings import CANNOT_RESTART
from etcd_component.status.symptoms import OUTAGES
from etcd_component.status.unfinished import key_of

_UNFINISHED = frozenset(map(key_of, Operation))


class _Urgency(IntEnum):
    """The order in which problems are fixed. An earlier one can make a later cure fail."""

    SPLIT_BRAIN = auto()
    SILENT_MAJORITY = auto()
    """No cure on the other machines can bring the quorum back."""
    CAUSE = auto()
    ALARM = auto()
    SILENT_MACHINE = auto()
    CANNOT_RESTART = auto()
    """An unfinished update may be waiting for the restart of that member."""
    UNFINISHED = auto()
    OUTAGE = auto()
    OBSTACLE = auto()
    """The table holds the cure back, and the steps only clear its way."""
    UNEXPLAINED_OUTAGE = auto()
    OTHER = auto()
    UNEXPLAINED = auto()


def steps_of(report: Report) -> tuple[Step, ...]:
    """What to do now, in order; empty if there is nothing to do."""
    problems = [each for each in report.findings if not each.note and each.own_steps]
    if problems:
        steps = _beginning_with(min(problems, key=lambda each: _urgency(each, report)), problems)
        steps = [*_checks_before(steps, report), *steps]
    elif other_ways := [each.way_back.steps for each in report.findings if each.way_back]:
        steps = list(other_ways[0])
    else:
        steps = [UP] if any(each.kind is RemedyKind.UP for each in report.findings) else []
    return tuple(_runnable(step, report.cluster, report.stack) for step in steps)


def steps_for(side: Side, report: Report) -> tuple[Step, ...]:
    """What to do once this side of a split brain is chosen, in order."""
    steps = steps_to_keep(side, report)
    return tuple(_runnable(step, report.cluster, report.stack) for step in steps)


def _urgency(finding: Finding, report: Report) -> _Urgency:
    key, has_cure = finding.key, bool(finding.steps)
    if finding.is_held_back:
        # A repair would start a stopped member too, but its update may be refused after that.
        if report.has_quorum and all(map(_is_on_node, finding.own_steps)):
            return _Urgency.UNFINISHED
        return _Urgency.OBSTACLE if has_cure else _Urgency.UNEXPLAINED
    # Drift may be why a member fails, so it is repaired before anything is investigated.
    unhealthy = {row.name for row in report.rows if not row.observed.healthy}
    is_outage = key in OUTAGES or (
        finding.member in unhealthy and finding.kind is RemedyKind.REPAIR
    )
    if key == "cut-off" and not finding.trouble and Operation.MOVE in report.situation.under_way:
        return _Urgency.OUTAGE  # It has lost its address, and the move gives it the new one.
    is_silent = key == "no-answer" and has_cure and _is_silent(finding.member, report)
    present = sum(row.observed.is_voter and not _is_silent(row.name, report) for row in report.rows)
    applies = {
        _Urgency.SPLIT_BRAIN: key in {SPLIT_BRAIN, TWO_CLUSTERS, "former-member"},
        _Urgency.SILENT_MAJORITY: is_silent and not report.has_quorum and present < report.quorum,
        _Urgency.CAUSE: finding.is_cause or key == "other-member",
        _Urgency.ALARM: key == "alarm",
        _Urgency.SILENT_MACHINE: is_silent,
        _Urgency.CANNOT_RESTART: key == CANNOT_RESTART,
        _Urgency.UNFINISHED: key in _UNFINISHED,
        _Urgency.OUTAGE: is_outage and has_cure,
        _Urgency.UNEXPLAINED_OUTAGE: is_outage or key == "no-list",
        _Urgency.OTHER: has_cure,
    }
    return next((urgency for urgency in applies if applies[urgency]), _Urgency.UNEXPLAINED)


def _is_on_node(step: Step) -> bool:
    return isinstance(step, Command) and bool(step.instance)


def _is_silent(member: str, report: Report) -> bool:
    """Whether SSH has failed too. During a move, it may have tried the former address."""
    has_failed = any(
        (each.key, each.member) == ("not-inspected", member) for each in report.findings
    )
    return has_failed and Operation.MOVE not in report.situation.under_way


def _beginning_with(first: Finding, problems: Sequence[Finding]) -> list[Step]:
    """The steps for one problem, and for the others that can be fixed along with it."""
    if _is_unexplained(first):
        # Without a known cause, the fault may be on any of the members that do not serve.
        return _unique(
            step for each in filter(_is_unexplained, problems) for step in each.own_steps
        )
    if first.kind is RemedyKind.MANUAL:
        alike = [each for each in problems if _shape(each) == _shape(first)]
        # Step by step, so that one update follows all edits.
        stages = zip(*(each.own_steps for each in alike), strict=True)
        return [step for stage in stages for step in _unique(stage)]
    by_update = [each for each in problems if each.kind is not RemedyKind.MANUAL]
    checks = (step for each in by_update for step in each.own_steps if isinstance(step, Manual))
    return [*_unique(checks), *counters(by_update), UP]


def _checks_before(steps: Sequence[Step], report: Report) -> list[Step]:
    """An update or a defragmentation fails at a node without a login, or without a ready etcd."""
    if UP not in steps and DEFRAG not in steps:
        return []
    edited = {step.instance for step in steps if isinstance(step, Edit)}
    is_on_all = not edited or "" in edited or bool(report.situation.under_way)
    return _unique(
        step
        for each in report.findings
        if each.key == "not-inspected" or (_is_unexplained(each) and not edited)
        if is_on_all or each.member in edited
        for step in each.own_steps
    )


def _is_unexplained(finding: Finding) -> bool:
    return finding.key in OUTAGES and not (finding.steps or finding.is_cause)


def _shape(finding: Finding) -> tuple[str, list[Action | type]]:
    return finding.key, [
        step.action if isinstance(step, Manual) else type(step) for step in finding.own_steps
    ]


def _unique(steps: Iterable[Step]) -> list[Step]:
    """An edit may have a dictionary as its value, so steps cannot be hashed."""
    listed = list(steps)
    return [step for index, step in enumerate(listed) if step not in listed[:index]]


def counters(findings: Iterable[Finding]) -> list[Edit]:
    """The raised counters that the findings ask for, at most one for each host."""
    edits = [step for each in findings for step in each.steps if isinstance(step, Edit)]
    # A rejoin installs all files again, so it replaces a repair.
    raised = {
        edit.instance: edit
        for parameter in ("etcd_repair", "etcd_rejoin")
        for edit in edits
        if edit.parameter == parameter and edit.instance
    }
    return sorted(raised.values(), key=lambda edit: int(edit.instance.rpartition("-")[2]))


def _runnable(step: Step, cluster: DesiredCluster, stack: str) -> Step:
    """A command for this machine with all that it needs to reach this cluster and no other."""
    if not isinstance(step, Command) or step.instance:
        return step
    program, command, *rest = step.line.split(" ")
    named = [shlex.quote(stack)] if stack else []
    only = ["--cluster", cluster.name] if cluster.shares_stack else []
    words = [step.line]
    if program == "pulumi" and stack:
        words += ["--stack", *named]
    elif program == "etcd-cluster":
        words = [program, command, *named, *rest]
        words += only if command in {"defrag", "backup"} else []
    elif program == "etcdctl":
        login = " ".join(["etcd-cluster etcdctl", *named, *only])
        words = [f'eval "$({login})" &&', step.line]
    return replace(step, line=" ".join(words))
