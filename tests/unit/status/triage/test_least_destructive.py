"""Whatever was found, the closing Fix is the least destructive step that works now."""

from dataclasses import replace

import pytest

from etcd_component.advice.remedy import DESTROY, UP, Action, Command, Edit, EditKind, Remedy
from etcd_component.plan.destroy.erased_members import advise_removal
from etcd_component.shared.diagnosis.finding_type import Urgency
from etcd_component.shared.operations.operations import Operation
from etcd_component.shared.protocol.facts import BackupFacts
from etcd_component.status.analysis import analyze
from etcd_component.status.catalogue import all_types
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from etcd_component.status.results import StatusFinding
from etcd_component.status.triage.fix import steps_of
from tests.unit.status.observations import (
    NO_LEADER,
    during,
    members,
    off,
    plain_certificates,
    silent,
    with_facts,
    with_status,
)

__all__ = ["plain_certificates"]

KEEP = Remedy("", up=UP)
DESTRUCTIVE = [
    Remedy("", destroy=DESTROY),
    Remedy("", restore=Edit("etcd_restore", EditKind.SET), up=UP),
    Remedy("", rejoin=Edit("etcd_rejoin", 1, "etcd-1"), up=UP),
]


def start(*seqs):
    return tuple(Command("systemctl start --no-block etcd", f"etcd-{seq}") for seq in seqs)


def stopped(seen, *seqs, **facts):
    for seq in seqs:
        seen = with_facts(silent(seen, seq), seq, **{"unit": "inactive"} | facts)
    return seen


def emptied(seen, *seqs, **facts):
    return stopped(seen, *seqs, stage="lost", data="none", **facts)


def leaderless(seen):
    for seq, member in enumerate(seen.cluster.members, 1):
        if not seen.members[member.client_url].error:
            seen = with_status(seen, seq, **NO_LEADER)
    return replace(seen, status=ClusterStatus(error="no leader"))


def fix(seen):
    return steps_of(analyze(leaderless(seen)))


def having(report, *findings):
    return replace(report, findings=(*findings, *report.findings))


@pytest.mark.parametrize("remedy", DESTRUCTIVE)
def test_no_finding_destroys_restores_or_rejoins_while_a_start_would_do(well, remedy):
    report = analyze(leaderless(stopped(off(well, 3), 2)))
    for type_ in all_types():
        steps = steps_of(having(report, StatusFinding(type_, "", remedy, "etcd-1")))
        assert (steps == start(2)) is (type_.urgency is not Urgency.SPLIT_BRAIN), type_.key


@pytest.mark.parametrize("shares_stack", [False, True])
def test_no_finding_removes_a_cluster_whose_quorum_serves(well, shares_stack):
    report, removal = analyze(well), advise_removal(shares_stack=shares_stack)
    for type_ in all_types():
        finding = StatusFinding(type_, "", removal)
        assert steps_of(having(report, finding)) == (), type_.key
        assert steps_of(having(report, replace(finding, alternative=KEEP))) == (UP,), type_.key
        assert steps_of(having(report, StatusFinding(type_, "", alternative=removal))) == ()


@pytest.mark.parametrize("unit", ["inactive", "failed"])
@pytest.mark.parametrize("other", [off, emptied])
def test_a_stopped_member_is_started_before_a_dead_or_empty_one_is_named(well, other, unit):
    report = analyze(leaderless(stopped(other(well, 3), 2, unit=unit)))
    assert steps_of(report) == start(2)
    assert "etcd_restore" not in formats.as_text([report], width=100, colour=False)


def test_no_start_waits_for_a_quorum_that_needs_the_next_start(well):
    assert fix(stopped(well, 1, 2, 3)) == start(1, 2, 3)


@pytest.mark.parametrize("operation", [Operation.RESTART, Operation.DESTROY])
def test_a_start_comes_before_a_half_done_operation_too(well, operation):
    assert fix(stopped(off(during(well, operation, 1), 3), 2)) == start(2)


def test_machines_come_first_if_the_stopped_members_are_too_few():
    steps = fix(stopped(off(members(5), 3, 4, 5), 2))
    assert {step.action for step in steps} == {Action.START_MACHINE}


@pytest.mark.parametrize(
    "facts",
    [
        {"crash": "panic"},
        {"is_fenced": True},
        {"is_stopped_for_restore": True},
        {"configuration": "force-new-cluster: true\n"},
        {"unit_file": ""},
        {"reported": ""},
        {"missing_mount": "/data"},
        {"writes_only_here": "it is at revision 31, they are at 1"},
    ],
)
def test_a_member_is_not_started_if_that_would_fail_or_do_harm(well, facts):
    assert start(2)[0] not in fix(stopped(off(well, 3), 2, **facts))


def test_no_member_is_started_by_hand_during_a_restore(well):
    seen = replace(well, cluster=replace(well.cluster, restoring=1))
    assert fix(stopped(seen, 1, 2)) == (UP,)


def with_backups(seen, **fields):
    return replace(seen, cluster=replace(seen.cluster, keeps_backups_elsewhere=True, **fields))


def test_with_all_data_lost_the_status_says_so_and_prints_the_edit(well):
    report = analyze(leaderless(emptied(with_backups(well, restored=2), 1, 2, 3)))
    assert formats.verdict(report).startswith("ALL DATA LOST")
    assert steps_of(report) == (Edit("etcd_restore", {"from": "latest", "number": 3}), UP)
    text = formats.as_text([report], width=100, colour=False)
    assert text.endswith("    etcd_restore: { from: latest, number: 3 }\n")


def test_without_a_backup_that_survives_the_restore_needs_a_file(well):
    copy, edit, _ = fix(emptied(well, 1, 2, 3, backups=()))
    assert edit.value["from"] in copy.words


def test_a_node_that_has_lost_only_the_data_still_has_its_backups(well):
    local = BackupFacts("local", 3600, 0, since=1, taken=1, verified=0, error="")
    edit, _ = fix(emptied(well, 1, 2, 3, backups=(local,)))
    assert edit.value["from"] == "latest"


def test_the_last_member_with_data_is_restored_and_not_a_backup(well):
    report = analyze(leaderless(emptied(with_backups(well), 1, 2)))
    assert formats.verdict(report).startswith("NO QUORUM")
    assert steps_of(report) == (Edit("etcd_restore", {"from": "etcd-3", "number": 1}), UP)


@pytest.mark.parametrize("third", [off, lambda seen, seq: stopped(seen, seq, missing_mount="/d")])
def test_data_that_cannot_be_seen_is_not_lost(well, third):
    report = analyze(leaderless(third(emptied(with_backups(well), 1, 2), 3)))
    assert "ALL DATA LOST" not in formats.verdict(report)
    assert not any(isinstance(step, Edit) for step in steps_of(report))


def test_an_interrupted_restore_says_that_etcd_is_down(well):
    seen = replace(well, cluster=replace(well.cluster, restoring=1))
    assert "down" not in formats.verdict(analyze(seen))
    assert "unknown" in formats.verdict(analyze(leaderless(off(seen, 1, 2, 3))))
    halted = leaderless(stopped(seen, 1, 2, 3, is_stopped_for_restore=True))
    assert formats.verdict(analyze(halted)) == (
        "RESTORE UNFINISHED. etcd is down until the restore is finished"
    )
