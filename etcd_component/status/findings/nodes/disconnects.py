"""Findings on the members that still have connections from before a removal of access."""

from collections.abc import Iterator

from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.state.records.disconnects import UNTRIED
from etcd_component.status.results import RUN_UPDATE, ClusterView, StatusFinding

DISCONNECT_PENDING = FindingType(
    "disconnect-pending",
    Section.UPDATE,
    "A member needs a restart to end"
    " [the watches of removed access](../clients/access.md#end-open-connections-and-watches)."
    " A note if an update has yet to try closing its connections.",
    severity=Severity.EITHER,
)


def disconnect_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report each running member whose connections no update has closed since a removal."""
    for row in view.rows:
        started = view.cluster.pending_disconnects.get(row.name)
        if started is None or row.facts is None or row.facts.unit != "active":
            continue
        if started == UNTRIED:
            text = "watches of removed access may still be open, until an update closes them"
            yield StatusFinding(DISCONNECT_PENDING, text, RUN_UPDATE, row.name, note=True)
        elif started == row.facts.started:
            text = "its restart is pending, to end the watches of removed access"
            yield StatusFinding(DISCONNECT_PENDING, text, RUN_UPDATE, row.name)
