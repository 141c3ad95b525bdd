"""An observation becomes a report on health, quorum and drift."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest

from etcd_component.etcd_api.members import Alarm
from etcd_component.etcd_api.members import Member as ListedMember
from etcd_component.render import exporter
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired
from etcd_component.status.collect.desired import DesiredCluster
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.output import formats
from etcd_component.status.results import ExitStatus, Observation
from tests.unit.helpers.program.recording import cluster
from tests.unit.status.observations import (
    DAY,
    NOW,
    digest,
    exported,
    facts,
    healthy,
    listed_member,
    plain_certificates,
    with_facts,
    with_members,
    with_status,
)
from tests.unit.status.reports import findings

__all__ = ["plain_certificates"]


def test_a_cluster_without_drift_is_healthy(three: DesiredCluster) -> None:
    report = analyze(healthy(three))
    assert report.findings == ()
    assert report.exit == ExitStatus.HEALTHY
    assert (report.voters, report.healthy_voters, report.quorum, report.fault_tolerance) == (
        3,
        3,
        2,
        1,
    )
    assert report.leader == "etcd-1"
    assert formats.verdict(report) == "healthy. 3 of 3 voters healthy (quorum 2); 1 may fail"
    assert list(formats.edits(report)) == []


@pytest.mark.parametrize(
    ("digest_on_node", "problem"),
    [("", "missing"), ("stopped", "stopped"), ("00", "modified"), (None, None)],
)
def test_drift_of_a_declared_exporter_is_reported(
    digest_on_node: str | None, problem: str | None
) -> None:
    declared = cluster(1)
    (host,) = declared.instances
    host = dataclasses.replace(host, exporter_port=2381)
    (desired_cluster,) = desired.read(
        exported(dataclasses.replace(declared, instances=(host,))), "test"
    )
    units = "".join(exporter.units(declared, host).values())
    report = analyze(
        with_facts(
            healthy(desired_cluster),
            1,
            exporter=digest(units) if digest_on_node is None else digest_on_node,
        )
    )
    expected = [f"the node metrics exporter (etcd_exporter_port, etcd_textfile_dir) is {problem}"]
    assert [finding.message for finding in report.findings] == (expected if problem else [])


@pytest.mark.parametrize(
    ("fact", "key"),
    [
        ({"owner": ""}, "owner"),
        ({"program": ""}, "program"),
        ({"program": "00"}, "program"),
        ({"unit": "inactive", "runs_the_files": False}, "unit-down"),
        ({"runs_the_files": False}, "restart-pending"),
        ({"is_enabled": False}, "unit-disabled"),
        ({"is_loaded": False}, "unit-not-loaded"),
        ({"version": "3.5.33", "reported": "3.5.33"}, "version-linked"),
        ({"reported": ""}, "version-linked"),
        ({"reported": "3.6.13"}, "version-linked"),
        ({"configuration": "name: x\n"}, "settings"),
        ({"settings": "name: x\n"}, "settings"),
        ({"is_composed": False}, "settings"),
        ({"stage": "none"}, "settings"),
        ({"unit_file": ""}, "unit"),
        ({"has_boot_drop_in": False}, "unit"),
        ({"ca": "00"}, "ca"),
        ({"certificate": ""}, "certificate"),
        ({"revoked": ""}, "revoked"),
    ],
)
def test_drift_on_a_node_is_reported_and_can_be_repaired(
    three: DesiredCluster, fact: dict[str, Any], key: str
) -> None:
    observation = with_facts(healthy(three), 2, **fact)
    assert findings(observation) == [(key, "etcd-2", "repair")]
    report = analyze(observation)
    assert report.exit == ExitStatus.FINDINGS
    assert list(formats.edits(report)) == ["10.10.10.11: { etcd_seq: 2, etcd_repair: 1 }"]


def test_a_node_of_an_earlier_release_needs_no_drop_in_for_the_boot(three: DesiredCluster) -> None:
    members = tuple(
        dataclasses.replace(member, files=dataclasses.replace(member.files, program="of 0.3"))
        for member in three.members
    )
    earlier = healthy(dataclasses.replace(three, members=members))
    assert findings(with_facts(earlier, 2, has_boot_drop_in=False)) == []


def test_drift_of_a_file_is_shown_as_a_diff(three: DesiredCluster) -> None:
    files = three.members[1].files
    assert files is not None
    edited = files.settings.replace("snapshot-count: 10000", "snapshot-count: 5000")
    observation = with_facts(healthy(three), 2, configuration=edited)
    text = formats.as_text([analyze(observation)], width=100, colour=False)
    assert "! etcd-2: etcd.yaml differs from the stack\n" in text
    assert "      - snapshot-count: 10000\n      + snapshot-count: 5000\n" in text


@pytest.mark.parametrize(("changed", "last"), [(6, "+ 6"), (7, "... and 1 more lines")])
def test_a_diff_shows_at_most_six_lines(three: DesiredCluster, changed: int, last: str) -> None:
    files = three.members[1].files
    assert files is not None
    added = "".join(f"{number}\n" for number in range(1, changed + 1))
    (finding,) = analyze(with_facts(healthy(three), 2, unit_file=files.unit + added)).findings
    assert finding.diff[-1] == last
    assert len(finding.diff) == changed


def test_a_claim_of_another_stack_has_no_automatic_fix(three: DesiredCluster) -> None:
    taken = with_facts(healthy(three), 2, owner="other", program="that of the other stack")
    assert findings(taken) == [("owner", "etcd-2", "manual")]


def test_a_drop_in_of_the_systemd_unit_is_only_a_note(three: DesiredCluster) -> None:
    own = facts(three.members[0])
    observation = healthy(three)
    observation = dataclasses.replace(
        observation,
        facts={**observation.facts, "etcd-1": dataclasses.replace(own, drop_ins=("/x.conf",))},
    )
    report = analyze(observation)
    assert report.exit == ExitStatus.HEALTHY
    assert "- etcd-1: the drop-in /x.conf changes the systemd unit\n" in formats.as_text(
        [report], width=100, colour=False
    )


def test_a_node_that_was_not_inspected_is_reported_with_the_reason(
    three: DesiredCluster,
) -> None:
    observation = healthy(three)
    observation = dataclasses.replace(
        observation, facts={**observation.facts, "etcd-3": "Permission denied"}
    )
    report = analyze(observation)
    assert [finding.key for finding in report.findings] == ["not-inspected"]
    assert "Permission denied" in report.findings[0].message
    # With --no-ssh there is no finding.
    assert analyze(dataclasses.replace(observation, facts={})).exit == ExitStatus.HEALTHY


def test_lost_data_needs_a_rejoin_number_that_was_not_used_yet(three: DesiredCluster) -> None:
    observation = with_facts(healthy(three), 3, stage="lost", rejoin=4, unit="failed")
    observation = with_status(observation, 3, error="nothing listens there")
    report = analyze(observation)
    assert [finding.key for finding in report.findings] == ["data-lost", "unit-down", "no-answer"]
    assert list(formats.edits(report)) == ["10.10.10.12: { etcd_seq: 3, etcd_rejoin: 5 }"]


def test_the_summary_has_version_leader_and_alarms(three: DesiredCluster) -> None:
    def summary(observation: Observation) -> str:
        return formats.as_text([analyze(observation)], width=100, colour=False).splitlines()[1]

    led = healthy(three)
    assert summary(led) == "cluster version 3.6.0, leader etcd-1, no alarms"
    assert summary(with_status(led, 1, is_leader=False)) == (
        "cluster version 3.6.0, no leader, no alarms"
    )


def test_the_fault_tolerance_is_counted_in_healthy_voters(three: DesiredCluster) -> None:
    silent = {"error": "no answer"}
    degraded = analyze(with_status(healthy(three), 3, **silent))
    assert (degraded.exit, degraded.healthy_voters, degraded.fault_tolerance) == (
        ExitStatus.FINDINGS,
        2,
        0,
    )
    assert (
        formats.verdict(degraded) == "DEGRADED. 2 of 3 voters healthy (quorum 2); no more may fail"
    )
    alone = {"healthy": False, "reason": "RAFT NO LEADER", "is_leader": False, "has_leader": False}
    no_quorum = with_status(with_status(healthy(three), 3, **silent), 2, **silent)
    no_quorum = with_members(
        with_status(no_quorum, 1, **alone), error="no voter that follows a leader answers"
    )
    no_quorum = dataclasses.replace(no_quorum, status=ClusterStatus(error="nobody"))
    report = analyze(no_quorum)
    assert (report.exit, report.healthy_voters, report.fault_tolerance) == (
        ExitStatus.NO_QUORUM,
        0,
        0,
    )
    assert formats.verdict(report) == "NO QUORUM. 0 of 3 voters healthy (quorum 2); writes fail"


def test_running_members_that_are_unreachable_from_here_keep_the_quorum(
    three: DesiredCluster,
) -> None:
    observation = healthy(three)
    for seq in (2, 3):
        observation = with_status(observation, seq, error="no answer")
    report = analyze(observation)
    assert report.exit == ExitStatus.FINDINGS
    assert "as seen from here" in formats.verdict(report)
    (first, _) = report.findings
    assert first.message.startswith(
        "etcd is running, but unreachable from here at 10.10.10.11:2379: no answer; the cause is"
    )


def test_without_any_answer_the_quorum_is_unknown(three: DesiredCluster) -> None:
    observation = healthy(three)
    for seq in (1, 2, 3):
        observation = with_status(observation, seq, error="no answer")
    report = analyze(dataclasses.replace(observation, status=ClusterStatus(error="nobody")))
    assert report.exit == ExitStatus.NO_QUORUM
    assert formats.verdict(report).startswith("NO ANSWER. No member is reachable")


def test_a_single_member_is_healthy_without_fault_tolerance() -> None:
    (lone,) = desired.read(exported(cluster(1)), "test")
    report = analyze(healthy(lone))
    assert report.exit == ExitStatus.HEALTHY
    assert formats.verdict(report) == "healthy. 1 of 1 voter healthy (quorum 1); none may fail"


def test_unknown_removed_and_unstarted_members_are_reported(three: DesiredCluster) -> None:
    first, second, third = (listed_member(member) for member in three.members)
    foreign = ListedMember(255, "", ("https://10.9.9.9:2380",), (), is_learner=True)
    observation = with_members(healthy(three), first, second, third, foreign)
    assert findings(observation) == [("unknown-member", "ff", "manual")]
    report = analyze(observation)
    assert "`etcdctl member remove ff`" in report.findings[0].message
    assert report.voters == 3
    assert report.rows[-1].observed.role == "unstarted"
    assert report.rows[-1].observed.address == "10.9.9.9:2380"

    assert findings(with_members(healthy(three), first, second)) == [
        ("not-a-member", "etcd-3", "rejoin")
    ]
    started = dataclasses.replace(third, name="", client_urls=())
    assert ("unstarted", "etcd-3", "repair") in findings(
        with_members(healthy(three), first, second, started)
    )


def test_an_unknown_voter_counts_for_the_quorum(three: DesiredCluster) -> None:
    foreign = ListedMember(9, "x", ("https://10.9.9.9:2380",), ("https://10.9.9.9:2379",))
    report = analyze(
        with_members(healthy(three), *(listed_member(member) for member in three.members), foreign)
    )
    assert (report.voters, report.quorum, report.healthy_voters, report.fault_tolerance) == (
        4,
        3,
        3,
        0,
    )


def test_a_role_other_than_declared_is_reported(three: DesiredCluster) -> None:
    first, second, third = (listed_member(member) for member in three.members)
    learner = dataclasses.replace(third, is_learner=True)
    observation = with_members(healthy(three), first, second, learner)
    assert findings(observation) == [("is-learner", "etcd-3", "repair")]
    assert analyze(observation).voters == 2

    declared_learner = dataclasses.replace(three.members[2], learner=True)
    other = dataclasses.replace(three, members=(*three.members[:2], declared_learner))
    assert findings(healthy(other)) == [("is-voter", "etcd-3", "manual")]
    assert analyze(with_members(healthy(other), first, second, learner)).findings == ()


def test_a_member_is_matched_by_id_before_its_peer_url(three: DesiredCluster) -> None:
    first, second, third = (listed_member(member) for member in three.members)
    moved = dataclasses.replace(third, peer_urls=("https://10.10.10.12:9999",))
    assert findings(with_members(healthy(three), first, second, moved)) == [
        ("peer-url", "etcd-3", "manual")
    ]


@pytest.mark.parametrize(
    ("port", "expected"), [(2280, []), (9999, [("peer-url", "etcd-3", "manual")])]
)
def test_only_the_update_changes_a_former_peer_port(three, port, expected):
    first, second, third = (listed_member(member) for member in three.members)
    waiting = dataclasses.replace(three.members[2], former_peer_ports=(2280,))
    half_done = dataclasses.replace(three, members=(*three.members[:2], waiting))
    listed = dataclasses.replace(third, peer_urls=(f"https://10.10.10.12:{port}",))
    assert findings(with_members(healthy(half_done), first, second, listed)) == expected


def test_without_a_login_the_member_list_comes_from_a_node(three: DesiredCluster) -> None:
    foreign = ListedMember(9, "", ("https://10.9.9.9:2380",), ())
    observation = healthy(three)
    own = facts(three.members[0], members=(*map(listed_member, three.members), foreign))
    observation = dataclasses.replace(
        observation,
        status=ClusterStatus(error="etcd says no"),
        facts={**observation.facts, "etcd-1": own},
    )
    keys = [finding.key for finding in analyze(observation).findings]
    assert keys == ["no-list", "unknown-member"]
    assert analyze(observation).voters == 4


@pytest.mark.parametrize(
    ("changes", "key"),
    [
        ({"version": "3.6.13"}, "version-running"),
        ({"applied": 4000}, "lag"),
        ({"size": 800, "quota": 1000}, "quota"),
        ({"healthy": False, "reason": "ALARM CORRUPT"}, "not-healthy"),
        ({"expires": NOW + 30 * DAY - 1}, "certificate-expiring"),
        ({"certificate": b"another"}, "certificate-served"),
        ({"error": "its certificate has expired", "expired": True}, "certificate-expired"),
        ({"error": "no answer"}, "no-answer"),
    ],
)
def test_a_problem_of_a_member_is_reported(
    three: DesiredCluster, changes: dict[str, Any], key: str
) -> None:
    observation = with_status(healthy(three), 2, **changes)
    assert [(finding_key, member) for finding_key, member, _ in findings(observation)] == [
        (key, "etcd-2")
    ]
    assert analyze(observation).exit == ExitStatus.FINDINGS


@pytest.mark.parametrize(
    "changes", [{"applied": 4001}, {"size": 799, "quota": 1000}, {"expires": NOW + 30 * DAY}]
)
def test_a_member_right_below_a_threshold_is_healthy(
    three: DesiredCluster, changes: dict[str, Any]
) -> None:
    assert findings(with_status(healthy(three), 2, **changes)) == []


def test_a_query_through_the_node_of_a_member_is_only_a_note(three: DesiredCluster) -> None:
    report = analyze(with_status(healthy(three), 2, via_node=True))
    assert [(finding.key, finding.note) for finding in report.findings] == [("via-node", True)]
    assert report.exit == ExitStatus.HEALTHY


def test_alarms_and_disabled_authentication_are_reported(three: DesiredCluster) -> None:
    members = [listed_member(member) for member in three.members]
    observation = with_members(healthy(three), *members, alarms=(Alarm(2, "NOSPACE"),), rbac=False)
    assert findings(observation) == [
        ("rbac-off", "etcd-1", "repair"),
        ("alarm", "etcd-2", "manual"),
    ]
    assert analyze(observation).alarms == ("NOSPACE at etcd-2",)


@pytest.mark.parametrize(("rbac", "key"), [(False, "rbac-off"), (True, "rbac-on")])
def test_authentication_of_a_cluster_that_was_adopted_without_it_is_only_a_note(
    three: DesiredCluster, rbac: bool, key: str
) -> None:
    adopted = healthy(dataclasses.replace(three, is_auth_off=True))
    report = analyze(with_members(adopted, *map(listed_member, three.members), rbac=rbac))
    assert [(finding.key, finding.note) for finding in report.findings] == [(key, True)]
    assert report.exit == ExitStatus.HEALTHY


def test_an_interrupted_update_is_reported(three: DesiredCluster) -> None:
    begun = dataclasses.replace(three.members[2], files=None)
    observation = healthy(three)
    desired_cluster = dataclasses.replace(three, members=(*three.members[:2], begun))
    remaining = {
        name: node_facts for name, node_facts in observation.facts.items() if name != "etcd-3"
    }
    observation = dataclasses.replace(observation, cluster=desired_cluster, facts=remaining)
    assert findings(observation) == [("not-finished", "etcd-3", "up")]


def test_a_pending_rollout_is_no_drift(three: DesiredCluster) -> None:
    files = three.members[1].files
    assert files is not None
    waiting = dataclasses.replace(files, rolled_out=False)
    members = list(three.members)
    members[1] = dataclasses.replace(members[1], files=waiting)
    desired_cluster = dataclasses.replace(three, members=tuple(members))
    observation = with_facts(healthy(desired_cluster), 2, runs_the_files=False, version="3.6.13")
    assert findings(observation) == [("not-finished", "etcd-2", "up")]
    assert "Fix: run `pulumi up`." in formats.as_text(
        [analyze(observation)], width=100, colour=False
    )


def test_a_member_that_has_missed_a_revocation_is_reported():
    state, before = exported(cluster(3, revoked=("1f",))), exported(cluster(3))
    new, old = (
        next(each for each in one["resources"] if each["urn"].endswith("-2-tls"))
        for one in (state, before)
    )
    new.update(old)
    (declared,) = desired.read(state, "test")
    assert findings(healthy(declared)) == [("revocation-pending", "etcd-2", "up")]
