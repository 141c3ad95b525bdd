"""What the status and the preview say about members that are not one cluster."""

from dataclasses import replace

import pytest

from etcd_component.advice.message import Rank
from etcd_component.advice.remedy import UP, Edit
from etcd_component.etcd_api.members import Membership
from etcd_component.preview.drift_warnings import warnings
from etcd_component.status import survey
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import members
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from etcd_component.status.triage import fix
from tests.unit.helpers.plan.plans import plan_with
from tests.unit.status.observations import plain_certificates, with_facts, with_status
from tests.unit.status.reports import findings

__all__ = ["plain_certificates"]

SIDES = [["etcd-1"], ["etcd-2", "etcd-3"]]


def answer(well, seq, listed):
    url = well.cluster.members[seq - 1].client_url
    return ClusterStatus(listed, memberships={url: Membership(7, listed)})


@pytest.fixture
def forced(well):
    """etcd-1 was started with force-new-cluster, and the others still serve."""
    everyone = well.status.members
    seen = with_status(replace(well, status=answer(well, 1, everyone[:1])), 2, is_leader=True)
    for seq in (2, 3):
        seen = with_facts(seen, seq, cluster_id=7, members=everyone)
    return seen


def stopped(seen, lists):
    for seq, listed in lists.items():
        seen = with_status(seen, seq, error="connection refused")
        seen = with_facts(seen, seq, cluster_id=7, unit="inactive", stored_members=listed)
    return seen


def sides(seen):
    return [side.names for side in analyze(seen).sides]


def test_the_status_chooses_no_side(forced):
    report = analyze(with_facts(forced, 1, configuration="force-new-cluster: true\n"))
    (document,) = formats.as_json("test", [report])["clusters"]
    assert document["verdict"].startswith("SPLIT BRAIN")
    assert (report.exit, report.healthy_voters, report.fault_tolerance) == (1, 2, 0)
    assert (document["edits"], [step["action"] for step in document["fix"]]) == ([], ["decide"])
    edits = [
        [(step["parameter"], step["instance"]) for step in side["steps"] if step["kind"] == "edit"]
        for side in document["sides"]
    ]
    assert edits == [
        [("etcd_repair", "etcd-1"), ("etcd_rejoin", "etcd-2"), ("etcd_rejoin", "etcd-3")],
        [("etcd_rejoin", "etcd-1")],
    ]
    print(text := formats.as_text([report], width=100, colour=False))
    assert "leaders etcd-1 and etcd-2" in text
    assert "To keep etcd-2 and etcd-3:\n  1. Run this as root on etcd-1" in text


def test_a_side_that_does_not_answer_may_have_writes(well, forced):
    seen = stopped(forced, dict.fromkeys((2, 3), well.status.members))
    assert sides(seen) == SIDES
    assert sides(replace(seen, facts={})) == SIDES
    assert sides(replace(seen, facts=seen.facts | {"etcd-3": "timed out"})) == SIDES


def test_hosts_that_were_lost_before_the_cluster_was_created_are_no_side(forced):
    first, *lost = forced.cluster.members
    never_installed = (replace(each, files=None, login=None) for each in lost)
    cluster = replace(forced.cluster, members=(first, *never_installed))
    assert sides(replace(stopped(forced, {2: (), 3: ()}), cluster=cluster, facts={})) == []


def test_members_that_were_removed_in_turn_are_no_side(well, forced):
    one, two, three = well.status.members
    for last in ((one, three), (one,)):
        seen = stopped(forced, {2: (one, two, three), 3: last})
        assert ("not-a-member", "etcd-2", "rejoin") in findings(seen)


def test_a_second_leader_that_rejects_the_login_is_a_side(well):
    seen = replace(well, status=answer(well, 1, well.status.members), facts={})
    assert sides(with_status(seen, 3, is_leader=True, id=9)) == [["etcd-1", "etcd-2"], ["etcd-3"]]
    assert sides(with_status(seen, 3, is_leader=True)) == []


def test_each_side_is_asked_for_its_list_without_ssh(well, forced, monkeypatch):
    def query(ways, *_, **__):
        seq = [*well.members].index(ways[0][0]) + 1
        return answer(well, seq, well.status.members[: 1 if seq == 1 else 3])

    monkeypatch.setattr(members, "query_cluster", query)
    _, status = survey.query_members(well.cluster, None, {}, known=forced.members)
    assert len(status.memberships) == 3
    assert sides(replace(forced, status=status, facts={})) == SIDES


def test_a_side_without_a_quorum_is_kept_by_a_restore(well, forced):
    report = analyze(with_facts(stopped(forced, {2: (), 3: well.status.members}), 2, stage="lost"))
    restore = Edit("etcd_restore", {"from": "etcd-3", "number": 1})
    assert fix.steps_for(report.sides[1], report)[-2:] == (restore, UP)


@pytest.mark.parametrize(
    ("changes", "is_refused", "loses"),
    [
        ({}, False, False),
        ({"restarts": ["etcd-1"]}, True, False),
        ({"rejoins": ["etcd-1"], "restarts": ["etcd-2"]}, False, True),
        ({"rejoins": ["etcd-2", "etcd-3"]}, True, True),
    ],
)
def test_the_preview_predicts_refusals_and_losses(forced, changes, is_refused, loses):
    text = "\n".join(map(str, warnings(analyze(forced), plan_with(**changes))))
    assert "the cluster is split into (etcd-1) and (etcd-2, etcd-3)" in text
    assert ("would refuse" in text, "gives up" in text) == (is_refused, loses)


def test_a_split_brain_is_urgent_in_a_preview(forced):
    assert {each.rank for each in warnings(analyze(forced), plan_with())} == {Rank.URGENT}


def test_a_side_can_be_kept_although_the_other_machines_are_gone(well, forced):
    seen = stopped(forced, dict.fromkeys((2, 3), ()))
    for seq in (2, 3):
        seen = with_status(seen, seq, error="timed out", reached=False)
    gone = replace(seen, facts=seen.facts | dict.fromkeys(SIDES[1], "timed out"))
    text = formats.as_text([analyze(gone)], width=1000, colour=False)
    first = text.partition("To keep etcd-1:")[2].partition(" 2. ")[0]
    assert "etcd_lost: true" in first
    assert "take a backup now, and name it in etcd_restore" in first
    assert "etcd_lost" not in formats.as_text([analyze(seen)], width=1000, colour=False)


@pytest.mark.parametrize(("quota", "is_refused"), [(2**31, True), (2**32, False)])
def test_a_higher_quota_passes_in_a_split(forced, quota, is_refused):
    for seq in (1, 2, 3):
        forced = with_status(forced, seq, quota=2**31)
    step = plan_with(restarts=["etcd-1"], quota_bytes=quota)
    assert ("would refuse" in "".join(map(str, warnings(analyze(forced), step)))) == is_refused


@pytest.mark.parametrize(("stored", "expected"), [(3, []), (1, SIDES)])
def test_a_member_that_replays_its_log_is_judged_by_its_database(well, stored, expected):
    everyone = well.status.members
    seen = with_status(replace(well, status=answer(well, 2, everyone)), 1, error="timed out")
    lists = {"members": everyone[:1], "stored_members": everyone[:stored]}
    assert sides(with_facts(seen, 1, unit="activating", cluster_id=7, **lists)) == expected
