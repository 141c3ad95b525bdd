"""Pure rendering of the report on PostgreSQL, which stays short with any number of scopes."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from etcd_component.advice.remedy import NO_REMEDY
from etcd_component.shared.patroni.scope import Scope, Server
from etcd_component.status.database_server import DatabaseServer
from etcd_component.status.output import table
from etcd_component.status.output.layout import TextLayout
from etcd_component.status.results import PostgresReport, ScopeRow, StatusFinding
from etcd_component.text.words import some_of

_COLUMNS = ("scope", "leader", "timeline", "Patroni", "paused", "failsafe", "members")
_SERVER_COLUMNS = (
    "server",
    "member",
    "answers",
    "Patroni",
    "role",
    "state",
    "timeline",
    "position",
    "led last",
)
_MAX_ROWS, _MAX_FINDINGS = 6, 4
_MAX_CELL, _MIN_MEMBERS = 32, 12


def verdict(report: PostgresReport) -> str:
    """Return the first line about PostgreSQL."""
    rows = report.rows
    if report.reading.error or (report.reading.doubt and not rows):
        return "UNKNOWN"
    word = "needs attention" if report.has_problems else "healthy"
    if not rows:
        return f"{word}. No scope has keys" if report.has_problems else "no scope has keys yet"
    scopes = f"{len(rows)} scope{'s' if rows[1:] else ''}"
    for has_primary, words in ((False, "NO PRIMARY"), (None, "PRIMARY UNCERTAIN")):
        if count := sum(row.has_primary is has_primary for row in rows):
            return f"{words} in {count} of {scopes}"
    return f"{word}. {len(rows)} of {scopes} with a leader"


def lines(report: PostgresReport, layout: TextLayout, *, all_scopes: bool) -> Iterator[str]:
    """Yield the lines of the section on PostgreSQL: the verdict, the table and the findings.

    Without `all_scopes`, only the most urgent rows and findings are shown.
    """
    yield f"PostgreSQL: {verdict(report)}"
    rows = report.rows if all_scopes else report.rows[:_MAX_ROWS]
    if rows:
        is_stale = report.reading.is_stale
        if is_stale:
            yield "The table has the last known keys, which may be outdated."
        yield ""
        yield from _table(rows, None if all_scopes else layout.width, is_stale=is_stale)
    if more := len(report.rows) - len(rows):
        yield f"  and {more} more; --all-scopes lists all, with the servers of unhealthy ones"
    troubled = {each.member for each in report.findings if not each.note}
    unhealthy = [row for row in report.rows if row.scope.name in troubled]
    if len(unhealthy) <= len(rows):
        yield from _server_tables(unhealthy)
    alike: dict[object, list[StatusFinding]] = {}
    for number, finding in enumerate(report.findings):
        alike.setdefault(number if all_scopes else (finding.type, finding.note), []).append(finding)
    groups = [*alike.values()][: None if all_scopes else _MAX_FINDINGS]
    if groups:
        yield ""
    for first, *others in groups:
        # Omit the first finding's remedy, because the closing "Fix" prints it.
        line = first.line
        if first is report.first:
            alternative = NO_REMEDY if report.alternative else first.alternative
            line = replace(first, remedy=NO_REMEDY, alternative=alternative).line
        yield from layout.wrap("- " if first.note else "! ", line)
        if others:
            names = some_of([each.member for each in others])
            yield from layout.wrap("  ", f"Likewise: {names}.")
    if more := len(report.findings) - sum(map(len, groups)):
        yield f"Further findings: {more}; --all-scopes lists all."


def _table(rows: Sequence[ScopeRow], width: int | None, *, is_stale: bool) -> Iterator[str]:
    cells = [_cells(row.scope, is_stale=is_stale) for row in rows]
    if width is None:
        return table.lines([_COLUMNS, *cells])
    cells = [(*(table.shorten(each, _MAX_CELL) for each in row[:-1]), row[-1]) for row in cells]
    head, *body = table.lines([_COLUMNS, *cells])
    width = max(width, head.rindex(" ") + _MIN_MEMBERS)
    return (table.shorten(line, width) for line in (head, *body))


def _cells(scope: Scope, *, is_stale: bool) -> tuple[str, ...]:
    return (
        scope.name + (" (standby)" if scope.is_standby else ""),
        "unknown" if is_stale else scope.leader or "none",
        str(scope.leading.timeline or "") if scope.leading and not is_stale else "",
        ", ".join(sorted({each.version for each in scope.servers} - {""})),
        "yes" if scope.has_pause else "no",
        "on" if scope.is_failsafe else "off",
        ", ".join(_member(each, scope) for each in scope.servers) or "none",
    )


def _member(server: Server, scope: Scope) -> str:
    state = "silent" if scope.is_silent(server) else "" if server.is_running else server.state
    return f"{server.name} ({state})" if state else server.name


def _server_tables(rows: Sequence[ScopeRow]) -> Iterator[str]:
    for row in rows:
        if row.servers:
            yield from ("", f"The servers of {row.scope.name}:")
            yield from table.lines([_SERVER_COLUMNS, *map(_server_cells, row.servers)])


def _server_cells(server: DatabaseServer) -> tuple[str, ...]:
    facts = _server_json(server)
    cells = (
        server.address,
        server.name,
        {True: "yes", False: "no", None: "unlisted"}[server.answers],
        {True: "runs", False: "stopped", None: ""}[facts["patroni_runs"]],
        facts["role"],
        facts["state"],
        str(server.timeline or ""),
        facts["position"],
    )
    shown = (table.shorten(each, _MAX_CELL) or "?" for each in cells)
    return (*shown, "yes" if server.led_last else "")


def _server_json(server: DatabaseServer) -> dict[str, Any]:
    key, program = server.live_key, server.program
    # Without a key, the data directory still shows PostgreSQL's role and whether it runs.
    role = {True: "replica", False: "primary", None: ""}[server.is_standby]
    state = ""
    if program and program.data_directory:
        state = "running" if program.has_postmaster else "stopped"
    return {
        "address": server.address,
        "name": server.name,
        "answers": server.answers,
        "patroni_runs": program.is_running if program else True if key else None,
        "role": key.role if key else role,
        "state": key.state if key else state,
        "timeline": server.timeline or None,
        "position": _format_position(key.position) if key and key.position else "",
        "led_last": server.led_last,
    }


def _format_position(position: int) -> str:
    high, low = divmod(position, 2**32)
    return f"{high:X}/{low:X}"


def scope_json(row: ScopeRow) -> dict[str, Any]:
    """Return a scope with the keys that docs/schema/status.json describes."""
    scope = row.scope
    return {
        "scope": scope.name,
        "prefix": scope.prefix,
        "clients": list(row.clients),
        "leader": scope.leader,
        "has_primary": row.has_primary,
        "paused": scope.has_pause,
        "failsafe_mode": scope.is_failsafe,
        "synchronous_mode": scope.is_synchronous,
        "standby_cluster": scope.is_standby,
        "ttl": scope.ttl,
        "loop_wait": scope.loop_wait,
        "retry_timeout": scope.retry_timeout,
        "members": [
            {
                "name": each.name,
                "role": each.role,
                "state": each.state,
                "timeline": each.timeline or None,
                "version": each.version,
                "paused": each.is_paused,
                "silent": None if each.lease_age is None else scope.is_silent(each),
            }
            for each in scope.servers
        ],
        "servers": [*map(_server_json, row.servers)],
    }
