"""The situation of a cluster, and that `status` advises only what the table admits in it."""

import time
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dev.authority import Authority
from etcd_component.advice.remedy import DEFRAG, UP, Action, Edit
from etcd_component.etcd_api.members import Member
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import INTERRUPTIBLE, Operation, Situation, Trouble
from etcd_component.shared.space.disk import Disk
from etcd_component.status.analysis import analyze
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from etcd_component.status.triage import fix
from tests.support.certificates.expiry import redated
from tests.unit.status.observations import (
    NO_LEADER,
    NOW,
    booted,
    off,
    plain_certificates,
    silent,
    with_facts,
    with_nospace,
    with_status,
)

__all__ = ["plain_certificates"]

OF_THE_QUORUM = {Trouble.VOTER_AWAY, Trouble.NO_SPARE_VOTER, Trouble.NO_QUORUM}


def of_member(report, name):
    return [finding for finding in report.findings if finding.member == name]


def started(findings):
    steps = (step for finding in findings for step in finding.steps)
    return [step.instance for step in steps if getattr(step, "action", 0) is Action.START_MACHINE]


@pytest.mark.parametrize("has_crashed_before", [False, True])
def test_the_first_machine_after_a_power_cut_needs_another_and_no_repair(well, has_crashed_before):
    crash = {"crash": "cannot assign requested address", "crash_kind": "machine"}
    facts = {"members": well.status.members, **(crash if has_crashed_before else {})}
    report = analyze(booted(off(well, 2, 3), 1, **facts))
    own = of_member(report, "etcd-1")
    assert own[0].message == (
        "etcd is running, and waits for a quorum; start another machine: etcd-2 or etcd-3"
    )
    assert started(own) == ["etcd-2", "etcd-3"]
    assert Trouble.NO_QUORUM in report.situation.troubles
    assert "etcd_repair" not in formats.as_text([report], width=100, colour=False)


def test_a_member_that_outlived_the_others_needs_another_machine(well):
    (finding,) = of_member(analyze(with_status(off(well, 2, 3), 1, **NO_LEADER)), "etcd-1")
    assert finding.message.endswith("; start another machine: etcd-2 or etcd-3")


def test_only_the_stopped_members_are_repaired(well):
    seen = with_facts(silent(off(well, 3), 2), 2, unit="inactive")
    assert list(formats.edits(analyze(booted(seen, 1)))) == [
        "10.10.10.11: { etcd_seq: 2, etcd_repair: 1 }"
    ]


def test_members_that_all_wait_for_each_other_are_not_repaired(well):
    report = analyze(booted(booted(booted(well, 1), 2), 3))
    assert "check that they reach each other's peer port" in report.findings[0].message
    assert list(formats.edits(report)) == []


def test_a_voter_is_away_only_if_it_is_not_seen_running(well):
    assert analyze(well).situation == Situation()
    assert analyze(silent(well, 3)).situation == Situation()
    away = {Trouble.VOTER_AWAY, Trouble.NO_SPARE_VOTER}
    assert analyze(off(well, 3)).situation.troubles == away
    # The first member has a quorum, so one of the others serves.
    assert analyze(off(well, 2, 3)).situation.troubles == away
    assert analyze(off(well, 1, 2, 3)).situation == Situation()


def test_the_remedy_of_the_table_replaces_advice_that_would_be_refused(well):
    (alarm,) = of_member(analyze(with_nospace(off(well, 3))), "etcd-1")
    assert "defrag" not in alarm.message
    assert "a voter is down" in alarm.message
    assert "etcd_lost: true" in alarm.message
    assert [step.action for step in alarm.steps] == [Action.START_MACHINE]


FULL = Disk("/data", 1 << 30, 0, data="/data/etcd")
LOW_QUOTA = 1000
CONDITIONS = [
    lambda seen, _: seen,
    off,
    booted,
    lambda seen, seq: with_status(seen, seq, **NO_LEADER),
    lambda seen, seq: with_status(seen, seq, size=900, quota=LOW_QUOTA),
    lambda seen, seq: with_status(seen, seq, expires=NOW + 60),
    lambda seen, seq: with_facts(seen, seq, is_enabled=False),
    lambda seen, seq: with_facts(seen, seq, disks=(FULL,)),
    lambda seen, seq: with_facts(seen, seq, cluster_id=1, is_fenced=True, unit="inactive"),
    lambda seen, seq: with_facts(seen, seq, writes_only_here="it is ahead"),
    lambda seen, seq: with_facts(seen, seq, stage="not-joined"),
    lambda seen, seq: with_facts(silent(seen, seq), seq, unit="failed"),
    lambda seen, seq: with_facts(silent(seen, seq), seq, stage="lost", data="none", unit="failed"),
    lambda seen, _: with_nospace(seen),
    lambda seen, _: replace(seen, status=replace(seen.status, rbac=False)),
    lambda seen, _: replace(seen, status=ClusterStatus((seen.status.members or ())[:2] or None)),
]


@settings(max_examples=400)
@given(
    st.lists(st.tuples(st.sampled_from(CONDITIONS), st.integers(1, 3)), max_size=5),
    st.frozensets(st.sampled_from([*INTERRUPTIBLE, Operation.REPAIR]), max_size=2),
)
def test_no_finding_advises_what_the_table_refuses(well, conditions, under_way):
    restoring = int(Operation.RESTORE in under_way)
    cluster = replace(well.cluster, situation=Situation(under_way), restoring=restoring)
    seen = replace(well, cluster=cluster)
    for condition, seq in conditions:
        seen = condition(seen, seq)
    report = analyze(seen)
    assert fix.steps_of(report) or all(each.note for each in report.findings), report.findings
    for finding in report.findings:
        first = finding.remedy
        situation = report.situation
        if table.first_operation_of(first) is Operation.CONTINUE:
            # An update may itself start the members that are down.
            situation = replace(situation, troubles=situation.troubles - OF_THE_QUORUM)
            if any(row.observed.quota == LOW_QUOTA for row in report.rows):
                # It also brings the stack's higher quota, which cures NOSPACE.
                troubles = situation.troubles - {Trouble.NOSPACE_HISTORY}
                situation = replace(situation, troubles=troubles)
        assert table.admits(situation, first), finding
        # The words name no cure that the steps lack.
        advice = finding.remedy.partition("; or ")[0]
        assert finding.remedy.steps or not finding.remedy, finding
        words = f"{finding.problem}; {advice}"
        assert (DEFRAG.line in words) <= (DEFRAG in finding.steps), finding
        assert (UP.line in advice) <= (UP in finding.steps), finding
        edited = {step.parameter for step in finding.steps if isinstance(step, Edit)}
        assert ("raise etcd_rejoin" in words) <= ("etcd_rejoin" in edited), finding
    if Trouble.NO_QUORUM in report.situation.troubles:
        assert "etcd_rejoin" not in "".join(formats.edits(report))


@pytest.mark.parametrize(
    ("dates", "key"), [({"days": -1}, "ca-expired"), ({"age": -2, "days": 9}, "ca-postdated")]
)
def test_members_that_an_invalid_ca_locks_out_need_only_an_update(well, dates, key):
    authority = Authority()
    certificate, _ = authority.issue_client()
    files = {"ca": redated(authority.pem, authority.key, **dates), "certificate": certificate}
    members = [replace(each, files=replace(each.files, **files)) for each in well.cluster.members]
    seen = replace(well, cluster=replace(well.cluster, members=members), time=time.time())
    report = analyze(booted(booted(booted(seen, 1), 2), 3))
    assert [(each.key, each.steps) for each in report.findings] == [(key, (UP,))] * 3


@pytest.mark.parametrize(
    ("in_use", "first"),
    [(749, DEFRAG), *((each, Edit("etcd_quota", "12GiB")) for each in (750, 799, 800))],
)
def test_no_defragmentation_is_advised_for_a_file_that_it_would_leave_full(well, in_use, first):
    (finding,) = analyze(with_status(well, 1, size=900, in_use=in_use, quota=1000)).findings
    assert finding.steps[0] == first


def test_a_voter_that_never_started_is_away(well):
    members = (*well.status.members, Member(9, "", ("https://10.0.0.9:2380",), ()))
    report = analyze(replace(well, status=ClusterStatus(members)))
    assert report.situation.troubles == {Trouble.VOTER_AWAY, Trouble.NO_SPARE_VOTER}


def test_an_unmanaged_voter_that_was_not_queried_does_not_count_as_down(well):
    other = Member(99, "other", ("https://10.10.10.99:2380",), ("https://10.10.10.99:2379",))
    seen = with_facts(well, 1, members=(*well.status.members, other))
    report = analyze(replace(seen, status=ClusterStatus(error="the login failed")))
    assert report.voters == 4
    assert not report.situation.troubles
