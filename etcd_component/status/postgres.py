"""The report on PostgreSQL, built from Patroni's keys by the PostgreSQL stages of `FINDERS`.

Nothing here performs I/O. Only `etcd-cluster status` uses this report, so its findings appear in no
preview and no update.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from etcd_component.advice.remedy import NO_REMEDY, Action, Manual
from etcd_component.shared.diagnosis.finding_type import Trait, Urgency
from etcd_component.shared.patroni.scope import Scope, ScopesReading
from etcd_component.status.findings.finders import FinderStage, find
from etcd_component.status.findings.postgres import leaders
from etcd_component.status.findings.postgres.pauses import PAUSED
from etcd_component.status.findings.postgres.primaries import NO_STANDBY
from etcd_component.status.findings.postgres.replicas import NOT_STREAMING
from etcd_component.status.findings.postgres.servers import ScopeServers
from etcd_component.status.findings.postgres.view import PostgresView
from etcd_component.status.results import (
    Observation,
    PostgresReport,
    Report,
    ScopeRow,
    StatusFinding,
)


def with_postgres(
    etcd: Report, observation: Observation, reading: ScopesReading, stack: str
) -> Report:
    """Add PostgreSQL to the report on etcd, unless nothing suggests that Patroni uses it."""
    # If etcd is healthy but the keys could not all be read, add the section anyway, because those
    # keys may belong to an undeclared scope.
    may_hide_scopes = reading.doubt and not etcd.exit
    if not (reading.scopes or etcd.cluster.patroni_clients or may_hide_scopes):
        return etcd
    view = PostgresView(replace(etcd, stack=stack), observation, reading)
    rows = sorted((_build_row(scope, view) for scope in reading.scopes), key=_rank)
    findings = [
        *find(FinderStage.POSTGRES, view),
        *(finding for row in rows for finding in row.findings),
        *_unused_prefix_findings(view),
    ]
    # A scope that takes commits can wait for one that does not.
    served = {row.scope.name for row in rows if row.has_primary}
    served -= {
        each.member for each in findings if each.is_critical or each.type.urgency <= Urgency.CAUSE
    }
    findings.sort(key=lambda each: (each.note, each.member in served, each.type.urgency))
    first = _choose_first(findings)
    return replace(etcd, postgres=PostgresReport(reading, tuple(rows), tuple(findings), first))


def _choose_first(findings: Sequence[StatusFinding]) -> StatusFinding | None:
    """Return the finding whose steps are the Fix for PostgreSQL.

    That is the most urgent problem, unless the Fix for etcd solves it. A scope that only has to
    wait does not delay the others. Otherwise it is the end of a pause, which may be all that keeps
    the replicas from streaming.
    """
    problems = [each for each in findings if not each.note and not _is_due_to_pause(each)]
    waiting: dict[str, StatusFinding] = {}
    for each in problems:
        if any(isinstance(s, Manual) and s.action is Action.WAIT for s in each.remedy.steps):
            waiting.setdefault(each.member, each)
        elif each.member not in waiting:
            return each if each.own_steps else None
    suffering = {each.member for each in findings if _is_due_to_pause(each)}
    pauses = (each for each in findings if each.type is PAUSED and each.own_steps)
    ends = (each for each in pauses if each.steps or each.member in suffering)
    return next(iter(waiting.values()), None) or next(ends, None)


def _is_due_to_pause(finding: StatusFinding) -> bool:
    return finding.type in {NOT_STREAMING, NO_STANDBY} and not finding.remedy


def _rank(row: ScopeRow) -> tuple[bool, ...]:
    """Return a sort key that puts troubled scopes first.

    Declared scopes precede undeclared ones, which may be retired.
    """
    has_problem = any(not each.note for each in row.findings)
    return bool(row.has_primary), not has_problem, not row.findings, not row.clients


def _build_row(scope: Scope, view: PostgresView) -> ScopeRow:
    row = ScopeRow(scope, view.clients(scope.prefix))
    if view.is_split or not view.etcd.has_quorum:
        return replace(row, findings=tuple(find(FinderStage.SCOPE_IN_FAULT, scope, view)))
    return row if view.reading.is_stale else _add_scope_findings(row, view)


def _add_scope_findings(row: ScopeRow, view: PostgresView) -> ScopeRow:
    scope, servers = row.scope, ScopeServers(row.scope, view)
    found = find(FinderStage.SCOPE, servers)
    outage = next((each for each in found if Trait.OUTAGE in each.type.traits), None)
    causes = [each for each in found if each.type.urgency is Urgency.CAUSE]
    is_explained = view.is_full or any(not each.note for each in causes)
    # An outage that another finding explains loses its remedy below. Make an exception if no client
    # may write the scope: the user must then choose between correcting the client's prefix and
    # deleting the keys, so both stay.
    needs_prefix = leaders.is_cut_off(servers) and leaders.has_no_client(scope, view)
    if outage and is_explained and not needs_prefix:
        # If some user may still write the scope, it is cut off rather than retired, so do not
        # advise deleting its keys.
        is_used = scope.servers or view.access.writers(scope.prefix)
        retire = NO_REMEDY if is_used else outage.alternative
        found[found.index(outage)] = replace(outage, remedy=NO_REMEDY, alternative=retire)
    has_primary = None if outage and leaders.may_have_primary(servers) else not outage
    return replace(row, findings=tuple(found), has_primary=has_primary, servers=servers.all)


def _unused_prefix_findings(view: PostgresView) -> Iterator[StatusFinding]:
    if not view.reading.is_current:
        return
    for prefix in sorted({*view.etcd.cluster.patroni_clients.values()}):
        is_used = any(each.prefix.startswith(prefix) for each in view.reading.scopes)
        if not (is_used or prefix.startswith(view.reading.skipped)):
            yield from find(
                FinderStage.UNUSED_PREFIX, ScopeServers(Scope(prefix, name=prefix), view)
            )
