"""What `status` advises during and after a restore, and after a rollback of other members."""

from dataclasses import replace

import pytest

from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.protocol.facts import FormerMember
from etcd_component.status import survey
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import members
from etcd_component.status.output import formats
from tests.unit.helpers.etcd.observed import answering
from tests.unit.status.observations import plain_certificates, with_facts, with_status
from tests.unit.status.reports import findings

__all__ = ["plain_certificates"]

OLD = FormerMember("etcd-9", "https://10.10.10.18:2379", 99)


def test_an_unfinished_restore_is_finished_and_not_repaired(well):
    seen = replace(well, cluster=replace(well.cluster, restoring=2))
    seen = with_facts(seen, 2, unit="inactive", is_enabled=False, is_stopped_for_restore=True)
    report = analyze(seen)
    assert findings(seen) == [("restore-unfinished", "", "up")]
    assert formats.verdict(report).startswith("RESTORE UNFINISHED")
    assert "has stopped etcd-2" in report.findings[0].message
    assert "delete etcd_restore" in report.findings[0].message
    switched = analyze(with_facts(seen, 1, restored=2))
    assert "delete etcd_restore" not in switched.findings[0].message


@pytest.mark.parametrize(("leads", "key"), [(True, "two-clusters"), (False, "former-member")])
def test_a_running_former_member_is_a_problem(well, leads, key):
    report = analyze(replace(well, former={OLD: answering(id=99, has_leader=leads)}))
    assert ([finding.key for finding in report.findings], report.exit) == ([key], 1)
    assert "etcd-9 (10.10.10.18)" in report.findings[0].message


@pytest.mark.parametrize(("healthy", "key"), [(True, "two-clusters"), (False, "former-member")])
def test_a_former_learner_does_not_prove_a_leader_by_reporting_one(well, healthy, key):
    learner = answering(id=99, has_leader=True, is_learner=True, healthy=healthy)
    assert [each.key for each in analyze(replace(well, former={OLD: learner})).findings] == [key]


@pytest.mark.parametrize(("answering", "found"), [(99, [OLD]), (5, [])])
def test_nodes_remember_former_members_by_their_ids(well, monkeypatch, answering, found):
    monkeypatch.setattr(members, "query_member", lambda *_: ObservedMember(id=answering, error=""))
    nodes = with_facts(well, 1, left_behind=(OLD,)).facts.values()
    assert list(survey.query_former(well.cluster, nodes, None, None)) == found


def test_only_the_former_side_is_told_to_rejoin_although_it_is_the_majority(well):
    seen = with_facts(with_facts(well, 1, cluster_id=1), 2, cluster_id=1)
    assert findings(with_facts(seen, 3, cluster_id=2, restored=1)) == [
        ("two-clusters", "", "manual"),
        ("missed-restore", "etcd-1", "rejoin"),
        ("missed-restore", "etcd-2", "rejoin"),
    ]
    assert findings(with_facts(seen, 3, cluster_id=1, restored=1)) == []


def test_leaders_that_a_member_crashes_are_not_blamed(well):
    seen = with_facts(well, 3, unit="activating", committed=77, terms=((3, 11),))
    crash = {"unit": "activating", "crash": "panic: need non-empty snapshot", "crash_kind": "data"}
    for seq in (1, 2):
        seen = with_facts(seen, seq, committed=14, terms=((3, 11), (4, 13)), **crash)
        seen = with_status(seen, seq, error="connection refused")
    problems = [finding for finding in findings(seen) if finding[0] != "no-answer"]
    assert problems == [("writes-only-here", "etcd-3", "rejoin")]


def test_a_fenced_member_rejoins_and_a_stopped_fence_is_repaired(well):
    seen = with_facts(well, 3, cluster_id=1, is_fenced=True, unit="inactive")
    seen = with_facts(with_status(seen, 3, error="connection refused"), 2, runs_the_fence=False)
    assert findings(seen) == [("missed-restore", "etcd-3", "rejoin"), ("fence", "etcd-2", "repair")]


@pytest.mark.parametrize(
    "facts",
    [
        {"writes_only_here": "it is at revision 31, they are at 1"},
        {"crash": "found data inconsistency with peers", "crash_kind": "data"},
    ],
)
def test_writes_that_the_others_lost_are_named_as_the_only_copy(well, facts):
    report = analyze(with_facts(well, 3, unit="activating", **facts))
    assert "THE ONLY COPY" in report.findings[0].message
    assert list(formats.edits(report)) == ["10.10.10.12: { etcd_seq: 3, etcd_rejoin: 1 }"]
