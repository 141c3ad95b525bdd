"""The findings for what the list of causes sees in the nodes' readings."""

from collections.abc import Iterator
from dataclasses import replace

from etcd_component.shared.diagnosis.causes import diagnose
from etcd_component.status import links
from etcd_component.status.results import Finding, Row


def cause_findings(rows: tuple[Row, ...]) -> Iterator[Finding]:
    """One finding for each cause."""
    networks = links.networks(rows)
    nodes = {
        row.name: replace(row.facts.all_readings, network=networks[row.name])
        for row in rows
        if row.facts
    }
    for cause in diagnose(nodes):
        if cause.is_one_sided:
            continue
        yield Finding(
            cause.key,
            cause.problem,
            cause.remedy,
            cause.member,
            note=cause.is_note,
            explains=cause.explains,
            trouble=cause.trouble,
        )
