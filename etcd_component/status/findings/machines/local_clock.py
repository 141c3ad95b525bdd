"""The finding that this machine's clock differs from those of the nodes."""

from collections.abc import Iterator

from etcd_component.advice.remedy import Action, by_hand
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.shared.values.times import SKEW, format_age
from etcd_component.status.results import ClusterView, Row, StatusFinding

LOCAL_CLOCK = FindingType(
    "local-clock",
    Section.PROCESSES,
    "This machine's clock is more than ten minutes from those of most nodes. It is a note, unless"
    " their certificates are invalid here.",
    severity=Severity.EITHER,
)


def clock_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report that this machine's clock differs from the nodes' clocks.

    An update uses this machine's clock to check and to date certificates.
    """
    if lead := _lead_of_nodes(view):
        side = "behind" if lead > 0 else "ahead of"
        problem = f"this machine's clock is {format_age(abs(lead))} {side} the nodes'"
        words = "compare `date -u` here and on the nodes, and set the wrong clock before any update"
        is_harmless = not any(is_hidden_by_clock(row, view) for row in view.rows)
        yield StatusFinding(
            LOCAL_CLOCK, problem, by_hand(Action.SET_CLOCK, words), note=is_harmless
        )


def is_hidden_by_clock(row: Row, view: ClusterView) -> bool:
    """Return whether clock skew explains why the TLS handshake with a member has failed."""
    return row.observed.reached and not row.observed.certificate and bool(_lead_of_nodes(view))


def _lead_of_nodes(view: ClusterView) -> float:
    leads = view.observation.clock_leads
    for apart in ([each for each in leads if sign * each > SKEW] for sign in (1, -1)):
        if 2 * len(apart) > len(leads):
            return min(apart, key=abs)
    return 0
