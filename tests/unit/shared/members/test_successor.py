"""A leader transfer prefers the leader's zone, but only its healthy voters."""

from dataclasses import replace

import pytest

from etcd_component.shared.members.gate import LAG, choose_healthy, decide
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.operations.verdict import RefuseVerdict
from etcd_component.shared.space import defrag
from tests.unit.helpers.etcd.observed import answering
from tests.unit.shared.members.views import STATUS, cluster_view, member, observed

OTHERS = [observed(member(number)) for number in (2, 3, 5, 6)]
UNFIT = {
    "down": observed(member(4), None),
    "not ready": observed(member(4), healthy=False),
    "lagging": observed(member(4), replace(STATUS, applied=STATUS.applied - LAG)),
    "learner": observed(member(4, is_learner=True)),
}
CODES = {
    "down": "member-unreachable",
    "not ready": "member-not-ready",
    "lagging": "member-lags",
    "learner": "no-voter-in-zone",
}


@pytest.mark.parametrize(
    ("preferred", "expected"), [((), 2), (("etcd-1",), 2), (("etcd-6", "etcd-5"), 5)]
)
def test_the_lowest_number_in_the_zone_takes_over(preferred, expected):
    assert decide(cluster_view(*OTHERS, preferred=preferred)).successor.id == expected


@pytest.mark.parametrize("fault", UNFIT)
def test_an_unfit_member_of_the_zone_is_passed_over(fault):
    def candidates(*preferred):
        view = cluster_view(*OTHERS, UNFIT[fault], preferred=preferred)
        return [each.id for each in decide(view, Operation.DEFRAG).candidates]

    assert candidates("etcd-4", "etcd-5") == [5]
    assert candidates("etcd-4") == [2, 3, 5, 6]
    assert choose_healthy([UNFIT[fault], OTHERS[2]], observed(member(1))).id == 5
    refusal = choose_healthy([UNFIT[fault]], observed(member(1)))
    assert isinstance(refusal, RefuseVerdict)
    assert refusal.code == CODES[fault]


def test_a_defragmentation_takes_the_smallest_file_among_the_candidates():
    members = [answering(f"etcd-{number}", number, size=number) for number in (2, 3, 4)]
    assert defrag.choose_successor(members, {3, 4}).id == 3
