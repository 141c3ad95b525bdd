"""Rendering of the report on clients, as text and JSON."""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

from etcd_component.status.findings.clients.copies import OUTDATED
from etcd_component.status.findings.clients.rotations import UNFINISHED
from etcd_component.status.output import table
from etcd_component.status.output.layout import TextLayout
from etcd_component.status.output.repeats import without_repeats
from etcd_component.status.results import ClientsReport, ServerRow, StatusFinding
from etcd_component.text.words import join_words

_COLUMNS = ("client", "server", "program", "files", "cert expires")


def verdict(report: ClientsReport) -> str:
    """Return the first line about clients."""
    if report.needs_attention:
        return "need attention"
    if any(each.type is OUTDATED for each in report.findings):
        return "files may be outdated"
    return "healthy" if report.rows else "no server was inspected"


def lines(report: ClientsReport, layout: TextLayout) -> Iterator[str]:
    """Yield the verdict, table and findings. Clients with the same problem share one entry."""
    yield f"Clients: {verdict(report)}"
    if report.rows:
        yield ""
        yield from table.lines([_COLUMNS, *(_cells(row, report) for row in report.rows)])
    alike: dict[str, list[StatusFinding]] = {}
    for finding in without_repeats(report.findings):
        alike.setdefault(finding.problem, []).append(finding)
    if alike:
        yield ""
    for first, *others in alike.values():
        yield from layout.wrap("- " if first.note else "! ", first.line)
        if others:
            names = join_words(each.member for each in others)
            yield from layout.wrap("  ", f"Likewise: {names}.")


def _cells(row: ServerRow, report: ClientsReport) -> tuple[str, ...]:
    if not row.report.has_answered:
        return row.client, row.address, "not inspected"
    states = {"running" if each.is_running else "stopped" for each in row.programs}
    files = "unknown" if row.report.error else "current"
    if row.differs or row.report.outdated:
        is_rotating = any(each.type is UNFINISHED for each in report.findings)
        files = "new login pending" if row.is_healthy and is_rotating else "differ"
    return (
        row.client,
        row.address,
        ", ".join(sorted(states)) or "none",
        files,
        datetime.fromtimestamp(row.end, UTC).date().isoformat() if row.end else "",
    )


def server_json(row: ServerRow) -> dict[str, Any]:
    """Return a server with the keys that docs/schema/status.json describes."""
    end = datetime.fromtimestamp(row.end, UTC).isoformat() if row.end else None
    return {
        "client": row.client,
        "address": row.address,
        "inspected": row.report.has_answered,
        "healthy": row.is_healthy,
        "running": any(each.is_running for each in row.programs) if row.programs else None,
        "directory": row.report.directory,
        "differs": row.differs,
        "outdated_files": list(row.report.outdated),
        "certificate_expires": end,
        "unreachable": None if row.unreachable is None else list(row.unreachable),
    }
