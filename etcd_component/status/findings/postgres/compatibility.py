"""Findings on scopes whose Patroni does not suit etcd's version, timeouts or learners."""

from collections.abc import Iterator

from etcd_component.advice.clients import FIXED_PATRONI
from etcd_component.advice.database_servers import BEFORE_RESTART
from etcd_component.advice.remedy import UP, Action, Remedy, by_hand
from etcd_component.advice.text import Text
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity, Urgency
from etcd_component.shared.patroni import compatibility, learners
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.results import Row, StatusFinding
from etcd_component.text.words import some_of

TOO_OLD = FindingType(
    "patroni-too-old",
    Section.POSTGRES,
    "A member's Patroni is [too old](../clients/patroni.md#supported-versions-of-patroni)"
    " for a running etcd.",
    urgency=Urgency.CAUSE,
)
FRAGILE = FindingType(
    "patroni-fragile",
    Section.POSTGRES,
    "A member's"
    " [release of Patroni](../clients/patroni.md#supported-versions-of-patroni) may demote its"
    " primary when etcd's leader stalls, or Patroni can pick a learner that is not hidden.",
    severity=Severity.NOTE,
)
SHORT_TIMES = FindingType(
    "patroni-times",
    Section.POSTGRES,
    "An election in etcd may outlast the scope's `retry_timeout`. In failsafe mode it is a note.",
    urgency=Urgency.OTHER,
    severity=Severity.EITHER,
)


def release_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Report Patroni releases that are too old for etcd, or fail when etcd's leader stalls."""
    scope, view = servers.scope, servers.view
    update = by_hand(
        Action.OTHER,
        f"on the servers of {scope.name}, install Patroni {FIXED_PATRONI}, and restart it in a"
        f" pause, or PostgreSQL stops. {BEFORE_RESTART}",
    )
    rbac = view.observation.status.rbac
    for etcd in sorted({row.observed.version for row in view.etcd.rows}):
        if old := [
            f"{each.name} ({each.version})"
            for each in scope.servers
            if compatibility.is_too_old(each.version, etcd, requires_login=rbac)
        ]:
            problem = (
                f"Patroni on {some_of(old)} is too old for etcd {etcd}: it cannot renew its lease,"
                " and so demotes its primary"
            )
            yield StatusFinding(TOO_OLD, problem, update, scope.name)
            return
    if fragile := [
        f"{each.name} ({each.version})"
        for each in scope.servers
        if compatibility.survives_a_stalled_leader(each.version) is False
    ]:
        problem = (
            f"Patroni on {some_of(fragile)} may demote its primary when etcd's leader stalls for"
            " three seconds, also in failsafe mode"
        )
        yield StatusFinding(FRAGILE, problem, update, scope.name, note=True)


def learner_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Note each learner that Patroni may choose as its etcd endpoint.

    The note appears even if the scope's member keys have expired.
    """
    scope, view = servers.scope, servers.view
    for row in view.etcd.rows:
        if learners.can_be_picked(row.observed):
            problem = f"Patroni can pick the learner {row.name}. {learners.CONSEQUENCE}"
            yield StatusFinding(FRAGILE, problem, _advise_on_learner(row), scope.name, note=True)


def _advise_on_learner(row: Row) -> Remedy:
    if row.declared is None:
        return learners.advise_on_unmanaged(row.observed)
    if not row.declared.learner:
        return Remedy("run {up}, which finishes its join", up=UP)
    return Remedy("run {up}, which hides it", up=UP)


def time_findings(servers: ScopeServers) -> Iterator[StatusFinding]:
    """Report a scope whose primary would be demoted while etcd elects a new leader."""
    scope, view = servers.scope, servers.view
    times = compatibility.Times(scope.ttl, scope.loop_wait, scope.retry_timeout)
    seconds = compatibility.election_seconds(view.election_timeout)
    applies = scope.servers and view.etcd.voters > 1
    if applies and (advised := compatibility.times_to_outlast(seconds, times)):
        problem = Text(
            "with {etcd_election_timeout:{timeout}}, an election in etcd may take {seconds} s, and"
            " Patroni demotes its primary after {limit} s{unless}",
            timeout=view.election_timeout,
            seconds=seconds,
            limit=times.tolerated_outage,
            unless=" unless all its members answer" if scope.is_failsafe else "",
        )
        remedy = by_hand(
            Action.OTHER,
            f"on a server of {scope.name}, {view.advise_patronictl(scope, advised.command)}",
        )
        yield StatusFinding(SHORT_TIMES, problem, remedy, scope.name, note=scope.is_failsafe)
