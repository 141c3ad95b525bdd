"""A cluster as a member sees it before a restart or a change of its version."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from etcd_component.etcd_api.members import Alarm, Member, MemberStatus, Versions
from etcd_component.shared.members.gate import View
from etcd_component.shared.observation.member import ObservedMember

STATUS = MemberStatus(
    member_id=1,
    cluster_id=77,
    leader=2,
    term=5,
    index=5000,
    applied=5000,
    size=1 << 20,
    errors=(),
    downgrade_target="",
)


def member(number: int, **changes: Any) -> Member:
    result = Member(
        number,
        f"etcd-{number}",
        (f"https://10.0.0.{number}:2380",),
        (f"https://10.0.0.{number}:2379",),
    )
    return replace(result, **changes)


def observed(
    member: Member, status: MemberStatus | None = STATUS, **changes: Any
) -> ObservedMember:
    seen = replace(ObservedMember.from_entry(member), **{"healthy": True, **changes})
    return seen.with_status(status) if status else seen


def cluster_view(
    *others: ObservedMember, own=None, reference=STATUS, quota=0, **changes: Any
) -> View:
    seen = observed(own or member(1), reference, quota=quota)
    return replace(View("etcd-1", seen, seen, others, alarms=()), **changes)


def with_voters_away(voters: int, away: int, **changes: Any) -> View:
    """Those with the lowest numbers are down."""
    others = [
        observed(member(number), None if number < 2 + away else STATUS, error="refused")
        for number in range(2, voters + 1)
    ]
    return cluster_view(*others, alarms=(Alarm(2, "NOSPACE"),), **changes)


def surveyed(
    number: int,
    server: str = "3.6.16",
    *,
    voter: bool = True,
    cluster: str = "3.6.0",
    storage: str = "",
    healthy: bool = True,
    reason: str = "",
) -> ObservedMember:
    """A member of the survey; without a version, it does not answer."""
    versions = Versions(server, cluster, storage) if server else None
    url = f"https://10.0.0.{number}:2380"
    seen = ObservedMember(
        f"etcd-{number}", is_voter=voter, address=url, healthy=healthy, reason=reason
    )
    return seen.with_versions(versions) if versions else seen


def voter(number: int, version: str) -> ObservedMember:
    return surveyed(number, version, healthy=False)
