"""The choice of the problem to fix first, whose steps are printed at the end of the report.

Nothing here performs I/O.
"""

import shlex
from collections.abc import Iterable, Sequence
from dataclasses import replace

from etcd_component.advice.remedy import DEFRAG, UP, Action, Command, Edit, Manual, Step
from etcd_component.shared.diagnosis.finding_type import FindingType, Trait, Urgency
from etcd_component.shared.diagnosis.network_causes import CUT_OFF, PACKET_LOSS
from etcd_component.shared.members.sides import Side
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.findings.cluster.split_brain import steps_to_keep
from etcd_component.status.findings.members.no_answer import NO_ANSWER, NOT_INSPECTED
from etcd_component.status.findings.nodes.preinstalled import advise_one_version, replaced_version
from etcd_component.status.results import RemedyKind, Report, StatusFinding
from etcd_component.status.triage import least_destructive, patroni_refusals

_CONFIRM_LOGIN = Manual(
    Action.LOOK,
    "repeat this status and follow its findings until none says that Patroni's login fails, because"
    " a defragmentation may restart voters, and Patroni must then log in again. If you have"
    " corrected a file by hand, then run `systemctl reload patroni` there",
)


def steps_of(report: Report) -> tuple[Step, ...]:
    """Return what to do now, in order; empty if there is nothing to do."""
    findings = tuple(least_destructive.without_removal(each, report) for each in report.findings)
    report = replace(report, findings=findings)
    problems = [each for each in findings if not each.note and each.own_steps]
    if problems:
        steps = _steps_starting_with(
            min(problems, key=lambda each: _urgency(each, report)), problems
        )
        steps = least_destructive.with_restore_source(steps, report)
        steps = [*_checks_before(steps, report), *_version_steps_before(steps, report), *steps]
    elif other_ways := [each.alternative.steps for each in findings if each.alternative]:
        steps = list(other_ways[0])
    else:
        steps = [UP] if any(each.kind is RemedyKind.UP for each in findings) else []
    # An interrupted update starts the members that it has stopped, but any other step may need the
    # quorum, or give up a member that a start would save.
    if steps != [UP] or report.is_being_destroyed:
        steps = least_destructive.starts_for_quorum(report) or steps
    steps = patroni_refusals.with_cure_first(steps, report)
    runnable = (make_runnable(step, report.cluster, report.stack) for step in steps)
    return (*_login_steps_before(steps, report), *runnable)


def steps_for(side: Side, report: Report) -> tuple[Step, ...]:
    """Return what to do once this side of a split brain is chosen, in order."""
    steps = steps_to_keep(side, report)
    return tuple(make_runnable(step, report.cluster, report.stack) for step in steps)


def _urgency(finding: StatusFinding, report: Report) -> Urgency:
    if finding.type is PACKET_LOSS:
        return Urgency.PACKET_LOSS
    has_fix = bool(finding.steps)
    if finding.is_held_back:
        # Rank a command on the node, such as `systemctl start`, ahead of a repair. A repair would
        # start the stopped member too, but the rest of its update may then be refused.
        if report.has_quorum and all(map(_is_on_node, finding.own_steps)):
            return Urgency.UNFINISHED
        return Urgency.OBSTACLE if has_fix else Urgency.UNEXPLAINED
    # Drift may be why a member is unhealthy. So rank its repair as an outage with a fix, which
    # comes before the advice to look for an unknown cause.
    unhealthy = {row.name for row in report.rows if not row.observed.healthy}
    is_outage = Trait.OUTAGE in finding.type.traits or (
        finding.member in unhealthy and finding.kind is RemedyKind.REPAIR
    )
    if (
        finding.type is CUT_OFF
        and not finding.trouble
        and Operation.MOVE in report.situation.under_way
    ):
        # Do not rank this as a cause: the member is cut off because its address has changed, and
        # the unfinished move fixes that.
        return Urgency.OUTAGE
    is_silent = finding.type is NO_ANSWER and has_fix and _is_silent(finding.member, report)
    present = sum(row.observed.is_voter and not _is_silent(row.name, report) for row in report.rows)
    applies = {
        Urgency.SILENT_MAJORITY: is_silent and not report.has_quorum and present < report.quorum,
        Urgency.CAUSE: finding.is_cause,
        Urgency.SILENT_MACHINE: is_silent,
        Urgency.OUTAGE: is_outage and has_fix,
        Urgency.UNEXPLAINED_OUTAGE: is_outage,
        Urgency.OTHER: has_fix,
    }
    return min([finding.type.urgency, *(urgency for urgency in applies if applies[urgency])])


def _is_on_node(step: Step) -> bool:
    return isinstance(step, Command) and bool(step.instance)


def _is_silent(member: str, report: Report) -> bool:
    """Return whether the inspection of a member's node has failed, at its current address.

    The result is false for a moving member, because the state may have only its old login.
    """
    has_failed = any(
        each.type is NOT_INSPECTED and each.member == member for each in report.findings
    )
    return has_failed and not any(
        each.name == member and each.may_have_new_login for each in report.cluster.members
    )


def _steps_starting_with(first: StatusFinding, problems: Sequence[StatusFinding]) -> list[Step]:
    """Return the steps for one problem, and for the others that can be fixed along with it."""
    if _is_unexplained(first):
        # Without a known cause, the fault may be on any of the members that do not serve, so list
        # the checks for all of them.
        return _unique(
            step for each in filter(_is_unexplained, problems) for step in each.own_steps
        )
    if first.kind is RemedyKind.MANUAL:
        alike = [each for each in problems if _shape(each) == _shape(first)]
        # Interleave the findings' steps, so that a single update follows all edits.
        stages = zip(*(each.own_steps for each in alike), strict=True)
        return [step for stage in stages for step in _unique(stage)]
    by_update = [each for each in problems if each.kind is not RemedyKind.MANUAL]
    checks = (step for each in by_update for step in each.own_steps if isinstance(step, Manual))
    return [*_unique(checks), *raised_counters(by_update), UP]


def _checks_before(steps: Sequence[Step], report: Report) -> list[Step]:
    """Return the steps that check a node's SSH login or etcd, and must precede `steps`.

    Only an update or a defragmentation needs them, because either fails at a node that accepts no
    login, or whose etcd is not ready.
    """
    if UP not in steps and DEFRAG not in steps:
        return []
    edited = {step.instance for step in steps if isinstance(step, Edit)}
    is_on_all = not edited or "" in edited or bool(report.situation.under_way)
    return _unique(
        step
        for each in report.findings
        if each.type is NOT_INSPECTED or (_is_unexplained(each) and not edited)
        if is_on_all or each.member in edited
        for step in each.own_steps
        if step not in steps
    )


def _version_steps_before(steps: Sequence[Step], report: Report) -> list[Step]:
    """Return what the update in `steps` needs, if it installs etcd on a node that would refuse.

    A repair, a rejoin and a restore install etcd again, and an unfinished update may have to.
    """
    edits = [step for step in steps if isinstance(step, Edit)]
    is_restore = any(edit.parameter == "etcd_restore" for edit in edits)
    raised = {edit.instance for edit in edits if edit.parameter in {"etcd_repair", "etcd_rejoin"}}
    for row in filter(replaced_version, report.rows):
        member = row.declared
        assert member is not None
        is_unfinished = member.files is not None and not member.files.rolled_out
        if UP in steps and (is_restore or row.name in raised or is_unfinished):
            needed = advise_one_version(member.version, report.rows).steps
            return [step for step in needed if step not in steps]
    return []


def _login_steps_before(steps: Sequence[Step], report: Report) -> list[Step]:
    """Return the steps that correct the login of each running Patroni, if `steps` defragment.

    Patroni can work with the token of an earlier login, but only until a member restarts.
    """
    rejected = [each for each in report.critical_findings if Trait.LOCKOUT in each.type.traits]
    if not rejected or DEFRAG not in steps:
        return []
    return [*_unique(step for each in rejected for step in each.steps), _CONFIRM_LOGIN]


def _is_unexplained(finding: StatusFinding) -> bool:
    return Trait.OUTAGE in finding.type.traits and not (finding.steps or finding.is_cause)


def _shape(finding: StatusFinding) -> tuple[FindingType, list[Action | type]]:
    return finding.type, [
        step.action if isinstance(step, Manual) else type(step) for step in finding.own_steps
    ]


def _unique(steps: Iterable[Step]) -> list[Step]:
    """Drop repeated steps. A set would not do, because an edit may hold a dictionary."""
    listed = list(steps)
    return [step for index, step in enumerate(listed) if step not in listed[:index]]


def raised_counters(findings: Iterable[StatusFinding]) -> list[Edit]:
    """Return the edits of `etcd_repair` and `etcd_rejoin` that the findings ask for.

    There is at most one edit for each host.
    """
    edits = [step for each in findings for step in each.steps if isinstance(step, Edit)]
    # If a host needs both, keep only the rejoin, which installs all files again as a repair would.
    raised = {
        edit.instance: edit
        for parameter in ("etcd_repair", "etcd_rejoin")
        for edit in edits
        if edit.parameter == parameter and edit.instance
    }
    return sorted(raised.values(), key=lambda edit: int(edit.instance.rpartition("-")[2]))


def make_runnable(step: Step, cluster: DesiredCluster, stack: str) -> Step:
    """Add the stack, cluster and login that a local command needs to reach this cluster."""
    if not (isinstance(step, Command) and step.is_local):
        return step
    program, command, *rest = step.line.split(" ")
    named = [shlex.quote(stack)] if stack else []
    only = ["--cluster", cluster.name] if cluster.shares_stack else []
    words = [step.line]
    if program == "pulumi" and stack:
        words += ["--stack", *named]
    elif program == "etcd-cluster":
        words = [program, command, *named, *rest]
        words += only if command in {"defrag", "backup", "client"} else []
    elif program == "etcdctl":
        login = " ".join(["etcd-cluster etcdctl", *named, *only])
        words = [f'eval "$({login})" &&', step.line]
    return replace(step, line=" ".join(words))
