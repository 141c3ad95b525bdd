"""Rendering of reports as text and as JSON. Neither format contains a secret."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import asdict
from datetime import UTC, datetime
from itertools import compress
from typing import Any

from etcd_component.advice.remedy import Command, Edit, EditKind, Step
from etcd_component.advice.terms import Terms
from etcd_component.advice.text import Text, render
from etcd_component.shared.io.printable import printable
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.values.sizes import format_size as size
from etcd_component.shared.values.times import format_age, format_utc
from etcd_component.status.findings.backups.outdated import unseen_voters
from etcd_component.status.findings.cluster import defrag, split_brain
from etcd_component.status.findings.operations.restores import TWO_CLUSTERS
from etcd_component.status.findings.operations.unfinished import UNFINISHED
from etcd_component.status.output import clients, fix_text, lost_machines, postgres, table, zones
from etcd_component.status.output.layout import TextLayout
from etcd_component.status.output.repeats import steps_without_repeats, without_repeats
from etcd_component.status.results import ExitStatus, PostgresReport, Report, Row, StatusFinding
from etcd_component.status.triage import fix, least_destructive
from etcd_component.text.line_breaks import wrap
from etcd_component.text.words import join_words

_COLUMNS = (
    "member",
    "address",
    "role",
    "version",
    "health",
    "index",
    "lag",
    "db size",
    "in use",
    "quota",
    "cert expires",
)
_RIGHT_ALIGNED = {"index", "lag", "db size", "in use", "quota"}
_DISPENSABLE = ("index", "cert expires", "in use", "lag")
"""The columns that a narrow terminal omits, in this order."""
_WIDE = 100
_MAX_HEALTH = 16
_COLOURS = {ExitStatus.HEALTHY: "1;32", ExitStatus.FINDINGS: "1;33", ExitStatus.NO_QUORUM: "1;31"}


def as_text(
    reports: Iterable[Report],
    *,
    width: int,
    colour: bool,
    is_terminal: bool = False,
    all_scopes: bool = False,
    spell: Callable[[str], str] = str,
) -> str:
    """Render a summary, a table and a list of findings for each cluster.

    Columns are dropped only on a terminal, because a script may read them by position.
    """
    paragraphs = []
    for report in reports:
        layout = TextLayout(report.cluster.terms, width, spell)
        etcd = _cluster_lines(report, layout, width if is_terminal else _WIDE)
        lines = _section(etcd, report.exit, colour=colour)
        if found := report.postgres:
            details = postgres.lines(found, layout, all_scopes=all_scopes)
            lines += ["", *_section(details, _severity(found), colour=colour)]
        if files := report.clients:
            details = clients.lines(files, layout)
            severity = ExitStatus.FINDINGS if files.needs_attention else ExitStatus.HEALTHY
            lines += ["", *_section(details, severity, colour=colour)]
        lines += map(printable, _fix_lines(report, layout))
        paragraphs.append("".join(f"{line}\n" for line in lines))
    return "\n".join(paragraphs)


def _section(lines: Iterable[str], severity: ExitStatus, *, colour: bool) -> list[str]:
    first, *rest = map(printable, lines)
    return [f"\x1b[{_COLOURS[severity]}m{first}\x1b[0m" if colour else first, *rest]


def _severity(report: PostgresReport) -> ExitStatus:
    if any(row.has_primary is False for row in report.rows):
        return ExitStatus.NO_QUORUM
    return ExitStatus.FINDINGS if report.has_problems else ExitStatus.HEALTHY


def _backup_lines(report: Report, width: int) -> Iterator[str]:
    unseen = unseen_voters(report.rows)
    none = "unknown" if unseen else "none"
    for backup in report.backups:
        taken, verified = (
            format_utc(time) if time else none for time in (backup.taken, backup.verified)
        )
        parts = f"newest backup in {backup.target}: {taken},", f"newest verified one: {verified}"
        line = " ".join(parts)
        yield from [line] if len(line) <= width else [parts[0], f"  {parts[1]}"]
    if report.backups and unseen:
        yield from wrap(f"backups of {', '.join(unseen)}: unknown", width)


def _cluster_lines(report: Report, layout: TextLayout, table_width: int) -> Iterator[str]:
    yield f"{report.cluster.name}: {layout.words(verdict(report))}"
    yield from wrap(_summary(report), layout.width, indent=2)
    if ages := _election_ages(report):
        yield from wrap(_describe_elections(ages), layout.width, indent=2)
    yield from zones.lines(report)
    yield from _backup_lines(report, layout.width)
    if newest := defrag.last_defragmented(report.rows):
        name, timer = newest
        last = f"{name}, {format_utc(timer.finished)}, {size(timer.reclaimed)} reclaimed"
        yield f"last defragmentation: {last if timer.finished else 'none'}"
    yield ""
    yield from _fit_table([_cells(row) for row in report.rows], table_width)
    yield ""
    if not report.findings:
        yield "No drift."
    for finding in without_repeats(report.findings, fix.steps_of(report)):
        yield from layout.wrap("- " if finding.note else "! ", finding.line)
        yield from (f"      {line}" for line in finding.diff)


def _fix_lines(report: Report, layout: TextLayout) -> Iterator[str]:
    steps = [*steps_without_repeats(fix.steps_of(report), report)]
    yield from fix_text.lines(steps, report.cluster, layout)
    yield from lost_machines.lines(steps, report, layout)
    for side in report.sides:
        title = f"To keep {join_words(side.names)}"
        yield from fix_text.lines(fix.steps_for(side, report), report.cluster, layout, title)
    # The steps for a rejected login may already stand before a defragmentation.
    if report.postgres and not (report.postgres.fix and report.postgres.fix[0] in steps):
        found, title = report.postgres, "Fix for PostgreSQL"
        if found.first and found.first.note:
            title += ", once the pause is no longer needed"
        yield from fix_text.lines(found.fix, report.cluster, layout, title)
        title = "Only if that is impossible, and at the risk of losing commits"
        yield from fix_text.lines(found.alternative, report.cluster, layout, title)


def verdict(report: Report) -> str:
    """Return the first line about a cluster: its health, voters and fault tolerance."""
    if report.cluster.missing and Operation.DESTROY in report.situation.under_way:
        return "DESTROY UNFINISHED. The state no longer has a certificate to query its members"
    if report.cluster.missing and report.cluster.adopting:
        return Text("ADOPTION UNFINISHED. {etcd-cluster:inspect} shows the health of its members")
    if report.cluster.missing:
        return "NOT FORMED. No `pulumi up` has completed the bootstrap"
    if report.sides:
        return f"SPLIT BRAIN. The members form {len(report.sides)} sides that may each have writes"
    types = {finding.type for finding in report.findings}
    if TWO_CLUSTERS in types:
        return "TWO CLUSTERS. Members from before a restore take writes too"
    if UNFINISHED[Operation.RESTORE] in types:
        is_down = not report.has_quorum and any(row.facts for row in report.rows)
        down = "etcd is down until the restore is finished"
        return f"RESTORE UNFINISHED. {down if is_down else _health(report)}"
    problems = {finding.type for finding in report.findings if not finding.note}
    unfinished = [operation.noun for operation in Operation if UNFINISHED[operation] in problems]
    return _health(report) + (f"; unfinished: {', '.join(unfinished)}" if unfinished else "")


def _health(report: Report) -> str:
    if least_destructive.has_lost_all_data(report):
        return "ALL DATA LOST. No member has its data, so etcd is down until it is restored"
    if report.rows and all(row.observed.is_silent for row in report.rows):
        return "NO ANSWER. The members are reachable, but time out; the quorum is unknown"
    stopped = (row for row in report.rows if row.facts and row.facts.unit in {"inactive", "failed"})
    may_have_quorum = report.voters - sum(row.observed.is_voter for row in stopped) >= report.quorum
    if all(row.observed.error for row in report.rows) and (may_have_quorum or not report.voters):
        return "NO ANSWER. No member is reachable from here; the quorum is unknown"
    voters = f"{report.voters} voter{'' if report.voters == 1 else 's'}"
    count = f"{report.healthy_voters} of {voters} healthy (quorum {report.quorum})"
    if not report.has_quorum:
        return f"NO QUORUM. {count}; writes fail"
    if report.healthy_voters < report.quorum:
        return f"serving. {count} as seen from here; check from another machine"
    if report.healthy_voters < report.voters:
        word = "degraded" if report.fault_tolerance else "DEGRADED"
        return f"{word}. {count}; {report.fault_tolerance or 'no'} more may fail"
    word = "healthy" if report.exit == ExitStatus.HEALTHY else "needs attention"
    return f"{word}. {count}; {report.fault_tolerance or 'none'} may fail"


def _summary(report: Report) -> str:
    version = report.cluster_version or "unknown"
    leaders = [row.name for row in report.rows if row.observed.is_leader]
    leader = f"leader{'s' if leaders[1:] else ''} {join_words(leaders)}" if leaders else "no leader"
    alarms = f"alarms: {', '.join(report.alarms)}" if report.alarms else "no alarms"
    if not report.has_quorum and not report.alarms:
        alarms = "alarms unknown"
    return f"cluster version {version}, {leader}, {alarms}"


def _election_ages(report: Report) -> list[int]:
    """Return the seconds since each recent unplanned election, the newest first."""
    return sorted(age for row in report.rows if row.facts for age in row.facts.elections)


def _describe_elections(ages: Sequence[int]) -> str:
    newest = f"{format_age(ages[0])} ago"
    if len(ages) == 1:
        return f"1 unplanned election, {newest}"
    return f"{len(ages)} unplanned elections since {format_age(ages[-1])} ago, the last {newest}"


def _cells(row: Row) -> tuple[str, ...]:
    status = row.observed
    if status.error:
        return (row.name, row.observed.address, row.observed.role, status.error)
    return (
        row.name,
        row.observed.address,
        row.observed.role,
        status.version,
        table.shorten(row.observed.health, _MAX_HEALTH),
        str(status.index),
        "" if row.lag is None else str(row.lag),
        size(status.size),
        size(status.in_use),
        size(status.quota),
        datetime.fromtimestamp(status.expires, UTC).date().isoformat(),
    )


def _fit_table(rows: Sequence[Sequence[str]], width: int) -> list[str]:
    for count in range(len(_DISPENSABLE) + 1):
        shown = [column not in _DISPENSABLE[:count] for column in _COLUMNS]
        cells = [tuple(compress(row, shown)) for row in (_COLUMNS, *rows)]
        lines = list(table.lines(cells, _RIGHT_ALIGNED))
        if width >= _WIDE or max(map(len, lines)) <= width:
            break
    return lines


def edits(report: Report) -> Iterator[str]:
    """Yield an inventory line for each host on which a counter such as `etcd_repair` must rise."""
    return (
        fix_text.host_line(edit, report.cluster) for edit in fix.raised_counters(report.findings)
    )


def as_json(stack: str, reports: Sequence[Report], **counted: bool) -> dict[str, Any]:
    """Return the reports as JSON, with the keys that docs/schema/status.json describes.

    `counted` holds the arguments for `Report.exit_status`.
    """
    exits = [int(report.exit_status(**counted)) for report in reports]
    clusters = [_cluster_json(each, status) for each, status in zip(reports, exits, strict=True)]
    return {"stack": stack, "exit": max(exits), "clusters": clusters}


def _cluster_json(report: Report, exit_status: int) -> dict[str, Any]:
    return {
        "cluster": report.cluster.name,
        "verdict": verdict(report),
        "exit": exit_status,
        "has_quorum": report.has_quorum,
        "voters": report.voters,
        "healthy_voters": report.healthy_voters,
        "quorum": report.quorum,
        "fault_tolerance": report.fault_tolerance,
        "cluster_version": report.cluster_version,
        "leader": report.leader,
        "elections": _election_ages(report),
        **_zones_json(report),
        "alarms": list(report.alarms),
        "under_way": sorted(operation.value for operation in report.situation.under_way),
        "troubles": sorted(trouble.value for trouble in report.situation.troubles),
        "backups": [
            {
                "target": backup.target,
                "taken": _iso(backup.taken),
                "verified": _iso(backup.verified),
                "error": backup.error,
                "unknown": unseen_voters(report.rows),
            }
            for backup in report.backups
        ],
        "defrag": _defrag_json(report),
        "members": [_member_json(report, row) for row in report.rows],
        "findings": [_finding_json(each, report.cluster.terms) for each in report.findings],
        "edits": list(edits(report)),
        "fix": [_step_json(step) for step in fix.steps_of(report)],
        "sides": [
            {
                "members": side.names,
                "has_quorum": split_brain.is_serving(side, report.rows),
                "revision": split_brain.revision(side, report.rows) or None,
                "steps": [_step_json(step) for step in fix.steps_for(side, report)],
            }
            for side in report.sides
        ],
        **_postgres_json(report),
        **_clients_json(report),
    }


def _finding_json(finding: StatusFinding, terms: Terms, subject: str = "member") -> dict[str, Any]:
    return {
        "key": finding.key,
        subject: finding.member,
        "message": render(finding.message, terms),
        "diff": list(finding.diff),
        "remedy": finding.kind.value,
        "note": finding.note,
        "steps": [_step_json(step) for step in finding.steps],
    }


def _postgres_json(report: Report) -> dict[str, Any]:
    if not (found := report.postgres):
        return {}
    document = {
        "verdict": postgres.verdict(found),
        "healthy": not found.has_problems,
        "stale": found.reading.is_stale,
        "scopes": [postgres.scope_json(row) for row in found.rows],
        "findings": [_finding_json(each, report.cluster.terms, "scope") for each in found.findings],
        "fix": [_step_json(step) for step in found.fix],
        "alternative": [_step_json(step) for step in found.alternative],
    }
    return {"postgres": document}


def _clients_json(report: Report) -> dict[str, Any]:
    if not (found := report.clients):
        return {}
    terms = report.cluster.terms
    document = {
        "verdict": clients.verdict(found),
        "healthy": not found.needs_attention,
        "servers": [clients.server_json(row) for row in found.rows],
        "findings": [_finding_json(each, terms, "client") for each in found.findings],
    }
    return {"clients": document}


def _zones_json(report: Report) -> dict[str, Any]:
    if not report.cluster.zones:
        return {}
    found = [asdict(each) for each in zones.health(report)]
    return {"zones": found, "leader_zone": report.cluster.zones.leader}


def _step_json(step: Step) -> dict[str, Any]:
    details: dict[str, Any]
    if isinstance(step, Edit):
        change = step.value.value if isinstance(step.value, EditKind) else "set"
        value = None if isinstance(step.value, EditKind) else step.value
        details = {"kind": "edit", "parameter": step.parameter, "change": change, "value": value}
    elif isinstance(step, Command):
        details = {"kind": "command", "line": step.line, "server": step.server}
    else:
        details = {"kind": "manual", "action": step.action.value, "words": step.words}
        details["server"] = step.server
    return details | {"instance": step.instance}


def _defrag_json(report: Report) -> dict[str, Any] | None:
    if not (newest := defrag.last_defragmented(report.rows)):
        return None
    name, timer = newest
    member = name if timer.finished else None
    return {"member": member, "finished": _iso(timer.finished), "reclaimed": timer.reclaimed}


def _iso(seconds: float) -> str | None:
    """Format a Unix time as ISO 8601; None for 0."""
    return datetime.fromtimestamp(seconds, UTC).isoformat() if seconds else None


def _member_json(report: Report, row: Row) -> dict[str, Any]:
    status, placed = row.observed, report.cluster.zones
    unreachable = bool(status.error)
    problems = [each for each in report.findings if each.member == row.name and not each.note]
    return {
        "instance": row.name,
        "address": row.observed.address,
        "id": str(status.id or ""),
        "declared": row.declared is not None,
        "listed": row.observed.listed is not None,
        "inspected": row.facts is not None,
        "role": row.observed.role,
        **({"zone": placed.by_instance.get(row.name)} if placed else {}),
        "healthy": row.observed.healthy,
        "health": row.observed.health,
        "version": status.version,
        "raft_index": None if unreachable else status.index,
        "raft_applied": None if unreachable else status.applied,
        "lag": row.lag,
        "db_size": None if unreachable else status.size,
        "db_in_use": None if unreachable else status.in_use,
        "quota": None if unreachable else status.quota,
        "certificate_expires": _iso(status.expires),
        "findings": sorted({problem.key for problem in problems}),
    }
