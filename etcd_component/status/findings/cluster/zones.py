"""Findings on a leader outside its preferred zone."""

from collections.abc import Iterator

from etcd_component.advice.remedy import NO_REMEDY, UP, Remedy
from etcd_component.shared.diagnosis.finding_type import FindingType, Section, Severity
from etcd_component.status.results import ClusterView, StatusFinding

LEADER_ZONE = FindingType(
    "leader-zone",
    Section.MEMBERS,
    "The leader is outside [its zone](../plan/sizing.md#the-leaders-zone). Run `pulumi"
    " up` once a voter there is healthy.",
    severity=Severity.NOTE,
)


def zone_findings(view: ClusterView) -> Iterator[StatusFinding]:
    """Report a leader outside its zone. This is a note, since it only slows writes."""
    zones, rows = view.cluster.zones, view.rows
    leader = next((row.name for row in rows if row.observed.is_leader and row.observed.healthy), "")
    if not zones.leader or not leader or zones.preferred_leaders([leader]):
        return
    problem, remedy = f"it is the leader, but is not in zone {zones.leader}", NO_REMEDY
    if zones.preferred_leaders(
        row.name for row in rows if row.observed.is_voter and row.observed.healthy
    ):
        remedy = Remedy(
            "run {up}, which hands the leadership over unless it applies a plan", up=UP
        ).as_partial()
    else:
        problem += ", which has no healthy voter"
    yield StatusFinding(LEADER_ZONE, problem, remedy, leader, note=True)
