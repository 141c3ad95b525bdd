"""Which zones may fail without a loss of quorum, given the voters that are healthy now."""

from collections.abc import Iterator
from dataclasses import dataclass

from etcd_component.status.results import Report


@dataclass(frozen=True, slots=True)
class ZoneHealth:
    """A zone that has voters. Its fields are keys of `status --json`."""

    zone: str
    voters: int
    healthy_voters: int
    may_fail: bool
    """Whether the healthy voters outside the zone are a quorum."""


def health(report: Report) -> list[ZoneHealth]:
    """Return the health of each zone that has a voter, sorted by the zone's name."""
    zones = report.cluster.zones
    voters = [row.name for row in report.rows if row.observed.is_voter]
    healthy = [row.name for row in report.rows if row.observed.is_voter and row.observed.healthy]
    reliable = [name for name in healthy if name not in report.unreliable]
    return [
        ZoneHealth(
            zone,
            len(zones.instances_in(zone, voters)),
            len(zones.instances_in(zone, healthy)),
            len(zones.instances_outside(zone, reliable)) >= report.quorum,
        )
        for zone in zones.names(voters)
    ]


def lines(report: Report) -> Iterator[str]:
    """Yield one line for each zone, and one for the voters without a zone."""
    zones = report.cluster.zones
    voters = [row.name for row in report.rows if row.observed.is_voter]
    for each in health(report):
        verdict = "may fail" if each.may_fail else "MUST NOT FAIL"
        if not each.healthy_voters:
            verdict = "no healthy voter"
        preferred = "; preferred for the leader" if each.zone == zones.leader else ""
        names = ", ".join(zones.instances_in(each.zone, voters))
        yield f"zone {each.zone} ({names}): {verdict}{preferred}"
    if zones.by_instance and (unplaced := zones.instances_in(None, voters)):
        yield f"no zone ({', '.join(unplaced)}): assumed to outlast the loss of any zone"
