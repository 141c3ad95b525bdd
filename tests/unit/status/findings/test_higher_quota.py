"""A quota that the status prints for pasting is valid, and fits on each node's disk."""

import pytest

from etcd_component.advice.remedy import Edit, EditKind
from etcd_component.shared.space.disk import Disk
from etcd_component.status.analysis import analyze
from tests.unit.status.observations import (
    members,
    plain_certificates,
    with_facts,
    with_nospace,
    with_status,
)

__all__ = ["plain_certificates"]

GIB = 1 << 30


@pytest.mark.parametrize(
    ("quota", "free", "value"),
    [(8, 17, "12GiB"), (8, 15, EditKind.RAISE), (64, 999, "96GiB"), (80, 999, EditKind.RAISE)],
)
@pytest.mark.parametrize("alarm", [with_nospace, lambda seen: seen])
def test_a_value_is_named_only_if_it_is_safe(quota, free, value, alarm):
    seen, size = members(3), quota * GIB
    for seq in (1, 2, 3):
        seen = with_status(seen, seq, size=size, in_use=size, quota=size)
    seen = with_facts(seen, 2, disks=(Disk("/", size + free * GIB, free * GIB, data="/data"),))
    steps = (step for each in analyze(alarm(seen)).findings for step in each.steps)
    assert {each for each in steps if isinstance(each, Edit)} == {Edit("etcd_quota", value)}
