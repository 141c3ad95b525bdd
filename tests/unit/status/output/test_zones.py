"""The status says which zones may fail, by the voters that are healthy now."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import UP
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.output import formats
from tests.unit.helpers.model.zoned import zoned
from tests.unit.status.observations import exported, healthy, plain_certificates, with_status

__all__ = ["plain_certificates"]


def report(layout, leader=None, down=()):
    (cluster,) = desired.read(exported(zoned(layout, leader)), "test")
    observation = replace(healthy(cluster), facts={})
    for seq in down:
        observation = with_status(observation, seq, error="refused")
    return analyze(observation)


@pytest.mark.parametrize(
    ("layout", "down", "expected"),
    [("abc", [], "abc"), ("aab", [], "b"), ("aabbc", [2], "ac"), ("abc", [2, 3], "")],
)
def test_a_zone_may_fail_if_the_healthy_voters_outside_are_a_quorum(layout, down, expected):
    (found,) = formats.as_json("test", [report(layout, down=down)])["clusters"]
    assert [each["zone"] for each in found["zones"] if each["may_fail"]] == list(expected)
    assert [each["zone"] for each in found["members"]] == list(layout)


def test_the_text_has_a_line_for_each_zone():
    text = formats.as_text([report("aabc-", "a", [4])], width=100, colour=False)
    assert text.splitlines()[2:6] == [
        "zone a (etcd-1, etcd-2): MUST NOT FAIL; preferred for the leader",
        "zone b (etcd-3): may fail",
        "zone c (etcd-4): no healthy voter",
        "no zone (etcd-5): assumed to outlast the loss of any zone",
    ]


def test_a_leader_elsewhere_is_a_note_with_advice_only_if_that_can_work():
    def steps(found):
        return [each.steps for each in found.findings if each.key == "leader-zone" and each.note]

    assert steps(report("abc", "a")) == []
    assert steps(report("abc", "b")) == [(UP,)]
    assert steps(report("abc", "b", [2])) == [()]


def test_a_cluster_without_zones_has_no_keys_for_them():
    assert "zone" not in str(formats.as_json("test", [report("---")]))
