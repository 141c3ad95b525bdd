"""Findings on what keeps a cluster from forming. Its members cannot be queried yet."""

from collections.abc import Iterator

from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.shared.operations.operations import Operation
from etcd_component.status.findings.members.no_answer import not_inspected_finding
from etcd_component.status.findings.operations.unfinished import UNFINISHED
from etcd_component.status.results import RUN_UPDATE, ClusterView, StatusFinding

NOT_FORMED = FindingType("not-formed", Section.UPDATE, "No update has completed the bootstrap.")


def login_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report the machines that belong to this stack and accept no SSH login."""
    if view.is_being_destroyed:
        return
    for row in view.rows:
        if isinstance(reason := view.observation.facts.get(row.name), str):
            yield not_inspected_finding(row, reason)


def bootstrap_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report what the bootstrap or the adoption has yet to do."""
    if view.is_being_destroyed:
        return
    type_ = UNFINISHED[Operation.ADOPTION] if view.cluster.adopting else NOT_FORMED
    for name, problem in view.cluster.missing:
        yield StatusFinding(type_, problem, RUN_UPDATE, name)
