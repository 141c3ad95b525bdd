"""The gate decides when a member may restart. Each fault alone closes it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from etcd_component.advice.remedy import DEFRAG, Edit, steps
from etcd_component.etcd_api.members import Alarm, Member
from etcd_component.shared.members.gate import (
    LacksSpace,
    Pass,
    View,
    choose_successor,
    connection_fault,
    decide,
)
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.operations.verdict import RefuseVerdict
from tests.unit.helpers.codes import Code
from tests.unit.shared.members.views import STATUS, cluster_view, member, observed, with_voters_away

MIB = 1 << 20


def learner(**changes: Any) -> Member:
    return member(3, is_learner=True, **changes)


UNSTARTED: dict[str, Any] = {"name": "", "client_urls": ()}


TWO, THREE = observed(member(2)), observed(member(3))
HEALTHY = cluster_view(TWO, THREE)
BROKEN = observed(member(1), None, error="broken")


def wait_reason(view: View) -> str:
    decision = decide(view)
    assert isinstance(decision, RefuseVerdict), decision
    return decision.reason


def gate_pass(view: View) -> Pass:
    decision = decide(view)
    assert isinstance(decision, Pass), decision
    return decision


def test_gate_passes_for_follower_of_healthy_cluster() -> None:
    assert gate_pass(HEALTHY) == Pass(member(1), leads=False, successor=member(2))


def test_leader_hands_over_to_lowest_numbered_member() -> None:
    status = replace(STATUS, leader=1)
    ten, nine = observed(member(10), status), observed(member(9), status)
    assert gate_pass(cluster_view(ten, nine, reference=status)) == Pass(
        member(1), leads=True, successor=member(9)
    )


def test_gate_passes_for_single_member_that_is_leader() -> None:
    view = cluster_view(reference=replace(STATUS, leader=1))
    assert gate_pass(view) == Pass(member(1), leads=True, successor=None)
    assert wait_reason(cluster_view(reference=replace(STATUS, leader=0))) == Code("no-leader")


@pytest.mark.parametrize(
    ("missing", "expected"),
    [
        (
            {"others": None, "reference": BROKEN},
            Code("member-list-unavailable").worded(
                "https://10.0.0.1:2379 does not return its member list: broken"
            ),
        ),
        (
            {"alarms": None, "reference": BROKEN},
            Code("alarms-unavailable").worded("the alarms cannot be read: broken"),
        ),
        (
            {"reference": BROKEN},
            Code("status-unavailable").worded(
                "https://10.0.0.1:2379 does not return its status: broken"
            ),
        ),
        (
            {"reference": observed(member(1), replace(STATUS, leader=0))},
            Code("no-leader").worded("there is no leader"),
        ),
        (
            {"own": None},
            Code("not-in-member-list").worded(
                "https://10.0.0.1:2379 does not list etcd-1 as a member"
            ),
        ),
        # Another member was not observed.
        (
            {"others": (ObservedMember.from_entry(member(2)), THREE)},
            Code(
                "member-unreachable",
                name="etcd-2",
                address="https://10.0.0.2:2379",
                error="not queried",
            ),
        ),
        (
            {"others": (TWO, ObservedMember.from_entry(member(3)))},
            Code(
                "member-unreachable",
                name="etcd-3",
                address="https://10.0.0.3:2379",
                error="not queried",
            ),
        ),
    ],
)
def test_gate_waits_when_cluster_state_is_incomplete(
    missing: dict[str, Any], expected: Code
) -> None:
    assert wait_reason(replace(HEALTHY, **missing)) == expected


def test_gate_waits_when_member_list_is_empty() -> None:
    assert wait_reason(replace(HEALTHY, own=None, others=())) == Code(
        "not-in-member-list", name="etcd-1"
    )


@pytest.mark.parametrize(
    ("third", "expected"),
    [
        (
            observed(member(3, **UNSTARTED), None),
            Code("member-never-started").worded("member 3 at https://10.0.0.3:2380 never started"),
        ),
        (
            observed(member(3), None, error="connection refused"),
            Code("member-unreachable").worded(
                "etcd-3 at https://10.0.0.3:2379 does not answer: connection refused"
            ),
        ),
        # A refused token is accepted from a learner, but not from a voter.
        (
            observed(member(3), None, error="invalid auth token", token_refused=True),
            Code(
                "member-unreachable",
                name="etcd-3",
                address="https://10.0.0.3:2379",
                error="invalid auth token",
            ),
        ),
        (
            observed(member(3), replace(STATUS, cluster_id=78)),
            Code("member-in-another-cluster").worded("etcd-3 is in another cluster"),
        ),
        (
            observed(member(3), replace(STATUS, leader=3)),
            Code("member-follows-another-leader").worded("etcd-3 follows another leader"),
        ),
        (
            observed(member(3), replace(STATUS, leader=0)),
            Code("member-follows-another-leader", name="etcd-3"),
        ),
        (
            observed(member(3), replace(STATUS, errors=("etcdserver: no leader",))),
            Code("member-reports-error").worded("etcd-3 reports: etcdserver: no leader"),
        ),
        (
            observed(
                member(3),
                replace(STATUS, errors=("memberID:3 alarm:NOSPACE ", "memberID:3 alarm:CORRUPT ")),
            ),
            Code("member-reports-error", name="etcd-3", error="memberID:3 alarm:CORRUPT "),
        ),
        (
            observed(member(3), replace(STATUS, applied=4000)),
            Code("member-lags").worded("etcd-3 is 1000 entries behind"),
        ),
        (
            observed(member(3), healthy=False),
            Code("member-not-ready").worded("etcd-3 is not ready"),
        ),
    ],
)
def test_gate_waits_for_unhealthy_voter(third: ObservedMember, expected: Code) -> None:
    assert wait_reason(cluster_view(TWO, third)) == expected
    # The order of the members does not matter.
    assert wait_reason(cluster_view(third, TWO)) == expected


@pytest.mark.parametrize(
    "third",
    [
        observed(member(3), replace(STATUS, applied=4001)),
        observed(member(3), replace(STATUS, applied=9000)),
        observed(member(3), replace(STATUS, errors=("memberID:3 alarm:NOSPACE ",))),
    ],
)
def test_gate_tolerates_small_lag_and_nospace_error_of_voter(third: ObservedMember) -> None:
    gate_pass(cluster_view(TWO, third))


# ---- alarms


def view_with_alarms(*alarms: str, **changes: Any) -> View:
    return cluster_view(TWO, THREE, alarms=tuple(Alarm(2, alarm) for alarm in alarms), **changes)


@pytest.mark.parametrize(
    "quotas",
    [
        {},
        {"quota": 0, "desired_quota": 9000},
        {"quota": 9000, "desired_quota": 9000},
        {"quota": 9001 * MIB, "desired_quota": 9000 * MIB},
        {"quota": 8000, "desired_quota": 0},
    ],
)
def test_nospace_alarm_closes_gate_unless_quota_is_raised(quotas: dict[str, Any]) -> None:
    verdict = decide(view_with_alarms("NOSPACE", **quotas))
    assert isinstance(verdict, LacksSpace)
    assert verdict == Code("nospace-alarm")
    assert verdict.reason.startswith("the alarm NOSPACE is raised: run `etcd-cluster defrag`; or")
    assert steps(verdict.reason)[0] == DEFRAG
    gate_pass(view_with_alarms("NOSPACE", quota=8999, desired_quota=9000))


def test_member_that_has_the_higher_quota_does_not_hold_it_back_from_the_others() -> None:
    """That member restarts again after a move or an adoption, and the others follow it."""
    waiting = (replace(TWO, quota=9000), replace(THREE, quota=8000))
    gate_pass(view_with_alarms("NOSPACE", quota=9000, desired_quota=9000, others=waiting))


def test_member_whose_disk_is_full_is_not_stopped_since_it_would_not_start_again() -> None:
    reason = wait_reason(cluster_view(TWO, THREE, has_full_disk=True))
    assert reason == Code("data-disk-full").worded(
        "the data disk of a member is full: free space or inodes on that disk"
        " [rule: data-disk-full]"
    )


@pytest.mark.parametrize(
    ("voters", "away", "goes_on"),
    [(2, 0, True), (3, 1, False), (4, 1, False), (5, 1, True), (5, 2, False), (7, 2, True)],
)
def test_a_recovery_needs_a_quorum_of_the_others_and_a_restart_all_of_them(
    voters: int, away: int, goes_on: bool
) -> None:
    same = with_voters_away(voters, away, quota=8000, desired_quota=8000)
    for verdict in (decide(same, Operation.DEFRAG), decide(replace(same, desired_quota=9000))):
        assert isinstance(verdict, Pass) is goes_on
        if isinstance(verdict, Pass):
            assert (verdict.successor, len(verdict.absent_voters)) == (member(2 + away), away)
    assert isinstance(decide(replace(same, alarms=())), RefuseVerdict) is bool(away)


def test_a_learner_does_not_count_for_the_quorum_of_a_recovery() -> None:
    view = with_voters_away(5, 1, own=member(1, is_learner=True))
    assert isinstance(decide(view, Operation.DEFRAG), RefuseVerdict)


def test_a_quota_that_is_lowered_below_the_database_closes_the_gate() -> None:
    def view(size: int, quota: int) -> View:
        status = replace(STATUS, size=size)
        return cluster_view(TWO, THREE, reference=status, quota=quota * MIB, desired_quota=16 * MIB)

    verdict = decide(view(20 * MIB, 64))
    assert isinstance(verdict, LacksSpace)
    assert verdict == Code("quota-below-database", size=20, desired=16).saying(
        "the cluster would refuse writes"
    )
    assert steps(verdict.reason) == (Edit("etcd_quota", "27MiB"),)
    assert isinstance(decide(view(15 * MIB + 1, 64)), LacksSpace)
    gate_pass(view(15 * MIB, 64))
    gate_pass(view(20 * MIB, 16))
    assert isinstance(decide(view(20 * MIB, 64), Operation.DEFRAG), Pass)


def test_larger_quota_does_not_open_gate_for_corrupt_alarm() -> None:
    expected = Code("alarm-raised", kind="CORRUPT").worded(
        "the alarm CORRUPT is raised; `etcdctl alarm list` shows the member"
    )
    larger_quota: dict[str, Any] = {"quota": 8000, "desired_quota": 9000}
    assert wait_reason(view_with_alarms("CORRUPT", **larger_quota)) == expected
    assert wait_reason(view_with_alarms("NOSPACE", "CORRUPT", **larger_quota)) == expected
    assert wait_reason(view_with_alarms("CORRUPT", "NOSPACE", **larger_quota)) == expected


# ---- learners


def test_learner_that_never_started_is_reported_as_abandoned() -> None:
    unstarted = learner(**UNSTARTED)
    assert gate_pass(cluster_view(TWO, observed(unstarted, None))) == Pass(
        member(1), leads=False, successor=member(2), abandoned=(unstarted,)
    )


@pytest.mark.parametrize(
    ("third", "unhealthy_learners"),
    [
        (observed(learner()), ()),
        # Only voters must be ready.
        (observed(learner(), healthy=False), ()),
        (observed(learner(), None, error="token", token_refused=True), ()),
        (
            observed(learner(), None, error="token", token_refused=True, healthy=False),
            (
                Code(
                    "member-unreachable",
                    name="etcd-3",
                    address="https://10.0.0.3:2379",
                    error="token",
                ),
            ),
        ),
        (
            observed(learner(), None, error="away"),
            (
                Code(
                    "member-unreachable",
                    name="etcd-3",
                    address="https://10.0.0.3:2379",
                    error="away",
                ),
            ),
        ),
        (
            observed(learner(), replace(STATUS, applied=1)),
            (Code("member-lags", name="etcd-3", lag=4999),),
        ),
    ],
)
def test_learner_neither_closes_gate_nor_becomes_successor(
    third: ObservedMember, unhealthy_learners: tuple[Code, ...]
) -> None:
    for view in (cluster_view(TWO, third), cluster_view(third, TWO)):
        assert gate_pass(view) == Pass(
            member(1), leads=False, successor=member(2), unhealthy_learners=unhealthy_learners
        )
    assert gate_pass(cluster_view(third)).successor is None


def test_a_learner_restarts_as_long_as_the_voters_have_a_quorum() -> None:
    own, down = member(1, is_learner=True), observed(member(4), healthy=False)
    assert gate_pass(cluster_view(TWO, THREE, own=own)).own == own
    assert gate_pass(cluster_view(TWO, THREE, down, own=own)).absent_voters == ()
    assert wait_reason(cluster_view(TWO, observed(member(3), healthy=False), own=own)) == Code(
        "member-not-ready", name="etcd-3"
    )


@pytest.mark.parametrize(
    ("names", "successor"),
    [
        (["etcd-10", "etcd-9"], "etcd-9"),
        (["etcd-9", "etcd-10"], "etcd-9"),
        (["other", "pg-main-12"], "pg-main-12"),
        (["other"], "other"),
        ([], None),
    ],
)
def test_successor_is_member_with_lowest_number(names: list[str], successor: str | None) -> None:
    result = choose_successor([member(8, name=name) for name in names])
    assert (result.name if result else None) == successor


# ---- after the restart


@pytest.mark.parametrize(
    ("streams", "expected"),
    [
        ([], ""),
        ([("etcd-2", 1), ("etcd-3", 2)], ""),
        ([("etcd-2", None), ("etcd-3", 1)], ""),
        (
            [("etcd-2", 1), ("etcd-3", 0)],
            Code("peer-not-connected").worded("etcd-3 has no connection to it"),
        ),
        ([("etcd-2", None), ("etcd-3", 0)], Code("peer-not-connected", name="etcd-3")),
        (
            [("etcd-2", None), ("etcd-3", None)],
            Code("peer-connections-unknown").worded(
                "no other voter reports whether it has a connection to it"
            ),
        ),
    ],
)
def test_other_voters_must_be_connected_to_restarted_member(
    streams: list[tuple[str, int | None]], expected: Code | str
) -> None:
    assert connection_fault(streams) == expected
