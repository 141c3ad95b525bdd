"""The report on the files that clients have. It reaches no preview, and no exit status."""

from dataclasses import replace

from etcd_component.status.findings.clients.copies import copy_findings
from etcd_component.status.results import ClientsReport, Observation, Report


def with_clients(report: Report, seen: Observation, stack: str) -> Report:
    """Add the clients to a report, if there is anything to say about them."""
    findings = [*copy_findings(seen.cluster, stack, seen.agreed_time)]
    findings.sort(key=lambda each: (each.note, each.type.urgency))
    return replace(report, clients=ClientsReport(tuple(findings))) if findings else report
