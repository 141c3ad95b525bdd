"""Zones in an inventory, and what a preview says about them."""

from dataclasses import replace

import pytest

from etcd_component.model.errors import InvalidInventory
from etcd_component.plan.settings.zones import warn_of_weak_layout
from etcd_component.preview.changes.summary import summarize
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.model.zoned import zoned
from tests.unit.helpers.plan.checking import in_run
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import state_after


def warnings(model, before=None, others=()):
    previous = state_after(recorded(before)) if before else LastUpdate()
    return [*map(str, warn_of_weak_layout(in_run(stack_plan_of(previous, model), declared=others)))]


@pytest.mark.parametrize("parameter", ["etcd_zone", "etcd_leader_zone"])
@pytest.mark.parametrize(
    ("value", "advice"),
    [(2**53, "in quotes"), (False, "not a switch"), ("a b", "63"), ("a" * 64, "63")],
)
def test_a_name_that_is_no_plain_word_is_refused(cluster, parameter, value, advice):
    with pytest.raises(InvalidInventory, match=f"(?s){parameter}.*{advice}"):
        cluster(**{parameter: value})


def test_a_host_overrides_the_zone_of_its_group(cluster):
    hosts = {"10.10.10.1": {"etcd_seq": 1}, "10.10.10.2": {"etcd_seq": 2, "etcd_zone": "01"}}
    assert [each.zone for each in cluster(hosts, etcd_zone="a").instances] == ["a", "01"]


@pytest.mark.parametrize(
    ("layout", "vital"),
    [
        *(("---", ""), ("abc", ""), ("aabbc", ""), ("aaa", "a")),
        *(("aab", "a"), ("aabb", "ab"), ("abcc", "c"), ("aaabc", "a")),
    ],
)
def test_each_zone_that_the_quorum_needs_gets_a_warning(layout, vital):
    named = [text.partition("the loss of zone ")[2][0] for text in warnings(zoned(layout))]
    assert named == list(vital)


def test_a_learner_counts_for_neither_the_quorum_nor_the_leader():
    assert warnings(zoned("abcc", learner=4)) == []
    (text,) = warnings(zoned("abcd", "d", learner=4))
    assert "no voter is in zone d; add a voter there, or choose one of a, b, c" in text


@pytest.mark.parametrize("after", [zoned("abca"), zoned("abcab", lost=5)])
def test_a_removal_that_makes_a_zone_vital_is_named(after):
    (text,) = warnings(after, zoned("abcab"))
    assert "after the removal of etcd-5, the loss of zone a (etcd-1, etcd-4) would" in text


@pytest.mark.parametrize(
    ("model", "expected"),
    [
        (zoned("ab-"), "etcd_zone is missing for etcd-3"),
        (zoned("aAb"), "A and a count as two zones"),
        (zoned("---", "a"), "set etcd_zone on the hosts"),
        (zoned(["north", "south", "west"], "nroth"), "did you mean north?"),
    ],
)
def test_a_likely_mistake_gets_one_warning(model, expected):
    (text,) = warnings(model)
    assert expected in text


def test_a_machine_is_in_one_zone_for_all_its_clusters():
    (text,) = warnings(zoned("abc"), others=[replace(zoned("a-d"), name="other")])
    assert "on the same machine is in zone d" in text


def test_the_summary_describes_a_change_of_zones():
    previous = state_after(recorded(zoned("abc", "a")))

    def summary(model):
        return summarize(stack_plan_of(previous, model)).text

    assert summary(zoned("abc", "a")).startswith("No changes")
    assert summary(zoned("ad-", "d")) == (
        "Cluster etcd: etcd-2 is now in zone d; etcd-3 is now in no zone; leader"
        " transfers now prefer zone d."
    )
