"""The findings for what the list of causes sees in the nodes' readings."""

from collections.abc import Iterator

from etcd_component.shared.diagnosis.causes import diagnose
from etcd_component.status.results import Finding, Row


def cause_findings(rows: tuple[Row, ...]) -> Iterator[Finding]:
    """One finding for each cause."""
    for cause in diagnose({row.name: row.facts.readings for row in rows if row.facts}):
        yield Finding(
            cause.key,
            cause.problem,
            cause.remedy,
            cause.member,
            note=cause.is_note,
            explains=cause.explains,
            trouble=cause.trouble,
        )
