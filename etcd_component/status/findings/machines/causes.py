"""Findings on root causes, such as a failed disk or a blocked port, that the nodes measure."""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.shared.diagnosis.causes import diagnose
from etcd_component.status.findings.machines import links
from etcd_component.status.results import ClusterView, Row, StatusFinding


def cause_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report the faults of machines and of the network."""
    return diagnose_rows(view.rows)


def diagnose_rows(rows: tuple[Row, ...]) -> Iterator[StatusFinding]:
    """Yield one finding for each fault of a machine or of the network.

    It takes rows instead of a `ClusterView`, because building that view needs these findings.
    """
    networks = links.networks(rows)
    nodes = {
        row.name: replace(row.facts.all_readings, network=networks[row.name])
        for row in rows
        if row.facts
    }
    for cause in diagnose(nodes):
        if cause.is_one_sided:
            continue
        yield StatusFinding(
            cause.type,
            cause.problem,
            cause.remedy,
            cause.member,
            note=cause.is_note,
            explains=cause.explains,
            trouble=cause.trouble,
        )
