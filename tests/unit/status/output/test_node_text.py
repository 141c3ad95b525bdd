"""Names, errors and files from nodes cannot add lines or codes to the report."""

from dataclasses import replace

from etcd_component.status.analysis import analyze
from etcd_component.status.output import formats
from tests.unit.helpers.nodes.hostile_text import HOSTILE
from tests.unit.status.observations import plain_certificates, with_facts, with_status

__all__ = ["plain_certificates"]


def test_the_report_quotes_nodes_as_text_at_any_width(well):
    observation = with_facts(well, 2, unit_file=well.cluster.members[1].files.unit + HOSTILE)
    report = replace(analyze(with_status(observation, 3, error=HOSTILE)), alarms=(HOSTILE,))
    named = tuple(replace(finding, member=HOSTILE) for finding in report.findings)
    for width in range(40, 119, 3):
        text = formats.as_text([replace(report, findings=named)], width=width, colour=False)
        assert r"+ \x1b[2J" in text
        assert text.replace("\n", "").isprintable()
        assert "\nFix: erase" not in text
