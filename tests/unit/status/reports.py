"""Reads the findings and the advised edits that the status derives from an observation."""

from __future__ import annotations

from etcd_component.status.analysis import analyze
from etcd_component.status.output import formats
from etcd_component.status.results import Observation, StatusFinding

REPAIR = ["10.10.10.11: { etcd_seq: 2, etcd_repair: 1 }"]


def findings(observation: Observation) -> list[tuple[str, str, str]]:
    return [
        (finding.key, finding.member, finding.kind.value)
        for finding in analyze(observation).findings
    ]


def keys(report):
    return [(finding.member, finding.key) for finding in report.findings]


def finding_of(observation: Observation, key: str) -> StatusFinding:
    (result,) = (finding for finding in analyze(observation).findings if finding.key == key)
    return result


def edits(observation: Observation) -> list[str]:
    return list(formats.edits(analyze(observation)))
