"""The section of the status that checks the credentials and settings of etcd's clients.

A client's `hosts` are the servers on which it runs, and to which an update writes its files. The
findings of this section do not appear in a preview, and do not affect `Report.exit`. The critical
ones affect `Report.exit_status`.
"""

from dataclasses import replace

from etcd_component.shared.patroni.scope import ScopesReading
from etcd_component.status.findings.clients.reachability import CUT_OFF, list_unreachable
from etcd_component.status.findings.clients.view import ClientsView
from etcd_component.status.findings.finders import FinderStage, find
from etcd_component.status.results import (
    ClientsReport,
    Observation,
    Report,
    ServerRow,
    StatusFinding,
)


def with_clients(report: Report, seen: Observation, reading: ScopesReading, stack: str) -> Report:
    """Return the report with a section on the clients, if there is anything to report."""
    members = (row.observed for row in report.rows)
    serving = {each.address: each.name for each in members if each.is_voter and each.healthy}
    view, rows = ClientsView(seen, reading, report.has_quorum, stack, serving), []
    findings = find(FinderStage.COPIES, seen.cluster, stack, seen.agreed_time)
    for client in (each.client for each in seen.cluster.hosted if each.client.name in seen.servers):
        obstacles = view.obstacles(client)
        for row in view.rows(client):
            found = find(FinderStage.SERVER, row, obstacles, view)
            is_healthy, unreachable = all(each.note for each in found), list_unreachable(row, view)
            rows.append(replace(row, is_healthy=is_healthy, unreachable=unreachable))
            findings += _mark_cut_off_patronis(found, row, view)
        findings += find(FinderStage.CLIENT, client, obstacles, view)
    findings += find(FinderStage.CREDENTIAL_ROTATIONS, view)
    findings.sort(key=lambda each: (each.note, each.type.urgency))
    if not (findings or seen.cluster.hosted):
        return report
    return replace(report, clients=ClientsReport(tuple(rows), tuple(findings)))


def _mark_cut_off_patronis(
    found: list[StatusFinding], row: ServerRow, view: ClientsView
) -> list[StatusFinding]:
    """Return a server's findings, marked as critical where a running Patroni reaches no voter."""
    running = {each.member_key for each in view.running_patronis(row)}
    probes = tuple(each for each in row.report.probes if each.member in running)
    only_running = replace(row, report=replace(row.report, probes=probes))
    critical = [e for e in find(FinderStage.SERVER, only_running, (), view) if e.type is CUT_OFF]
    return [replace(each, is_critical=True) if each in critical else each for each in found]
