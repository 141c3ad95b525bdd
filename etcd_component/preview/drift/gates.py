"""Whether the nodes would refuse an update, from the observed health of their cluster. Pure.

It uses the decisions of the agent, which checks again during the update.
"""

from collections.abc import Iterator, Sequence

from etcd_component.agent.decide import version as decide
from etcd_component.etcd_api import quorum
from etcd_component.etcd_api.members import Versions
from etcd_component.model.words import join_words
from etcd_component.plan.changes import PlannedChanges
from etcd_component.status.results import Report, Row


def refusals(report: Report, step: PlannedChanges) -> Iterator[str]:
    """The reasons why the nodes would refuse the update."""
    if step.restores or step.replaces_expired_ca:
        return
    voters = [row for row in report.rows if row.is_voter]
    unhealthy = [row for row in voters if not row.healthy]
    if reason := _version(report, step):
        yield reason
        return
    if step.restarts or step.joins:
        alarms = [
            alarm for alarm in report.alarms if not (step.raises_quota and "NOSPACE" in alarm)
        ]
        if alarms:
            yield f"no member restarts while an alarm is raised ({join_words(alarms)})"
    blocked = [
        name
        for name in step.restarts
        if not quorum.may_restart(
            len({row.name for row in voters} | {name}),
            sum(row.healthy for row in voters if row.name != name),
        )
    ]
    if blocked:
        yield f"{_described(unhealthy)}, so {join_words(blocked)} would not restart"
    # Etcd wants the quorum of the larger cluster, without counting the new member.
    healthy = len(voters) - len(unhealthy)
    if step.joins and unhealthy and healthy < quorum.quorum(len(voters) + 1):
        yield f"{_described(unhealthy)}, so {join_words(step.joins)} could not join"
    yield from _leaving(voters, step.leaves)


def _version(report: Report, step: PlannedChanges) -> str:
    """Why no member can change its minor version; empty if it can, or if none is to."""
    running = [row for row in report.rows if row.declared is not None and row.status.version]
    changing = [row for row in running if decide.is_change(row.status.version, step.version)]
    if not changing:
        return ""
    survey = decide.Survey(tuple(_surveyed(row) for row in report.rows))
    change = decide.Change(changing[0].name, changing[0].status.version, step.version, survey)
    reason = (
        decide.skip_objection(change.begin, change.desired)
        or decide.survey_fault(survey)
        or decide.objection(change)
    )
    return f"no member can change to etcd {step.version}: {reason}" if reason else ""


def _surveyed(row: Row) -> decide.Surveyed:
    status = row.status
    versions = Versions(status.version, status.cluster_version, "") if status.version else None
    return decide.Surveyed(
        row.name,
        row.address,
        is_voter=row.is_voter,
        versions=versions,
        healthy=row.healthy,
        health_reason=status.reason,
    )


def _leaving(voters: Sequence[Row], leaves: Sequence[str]) -> Iterator[str]:
    remaining = list(voters)
    for name in leaves:
        others = [row for row in remaining if row.name != name]
        if len(others) == len(remaining):
            continue
        healthy = sum(row.healthy for row in others)
        if not quorum.may_leave(len(remaining), healthy):
            needed = quorum.quorum(len(others)) if others else 1
            yield (
                f"{name} could not leave: {healthy} of {len(others)} remaining voters healthy"
                f" (quorum {needed})"
            )
            return
        remaining = others


def _described(rows: Sequence[Row]) -> str:
    return join_words([f"{row.name} is unhealthy ({row.health})" for row in rows])
