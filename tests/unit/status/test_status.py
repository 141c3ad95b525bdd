"""The action `status`: the desired state, the findings, and both output formats."""

from __future__ import annotations

import dataclasses
import json
import stat
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest

from etcd_component import model
from etcd_component.cli import main as command_line
from etcd_component.etcd_api.members import Alarm
from etcd_component.etcd_api.members import Member as ListedMember
from etcd_component.model.errors import ReportedError
from etcd_component.model.resource_types import CLUSTER
from etcd_component.remote_agent import agent_file
from etcd_component.render import exporter
from etcd_component.shared.protocol.facts import BackupFacts, Facts
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.state import backend
from etcd_component.status import access, desired, formats, survey
from etcd_component.status.analysis import analyze
from etcd_component.status.desired import DesiredCluster
from etcd_component.status.facts import parse
from etcd_component.status.members import ClusterStatus
from etcd_component.status.results import ExitStatus, Observation, Report
from tests.unit.recording import PASSWORD, PRIVATE_KEY, cluster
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

BASTION = model.Login("gate", 2222, "ops", False, "GATE KEY", None, False, "ssh-ed25519 GATE")


def test_a_role_may_be_named_like_a_command_of_an_instance() -> None:
    role = model.Role("1-config", ())
    (desired_cluster,) = desired.read(exported(cluster(1, roles=(role,))), "test")
    assert [member.name for member in desired_cluster.members] == ["etcd-1"]


@pytest.fixture(scope="module")
def three() -> DesiredCluster:
    (desired_cluster,) = desired.read(exported(cluster(3)), "test")
    return desired_cluster


# ---- the desired state


def test_the_desired_files_of_each_node_are_read_from_the_state(three: DesiredCluster) -> None:
    assert [member.name for member in three.members] == ["etcd-1", "etcd-2", "etcd-3"]
    second = three.members[1]
    assert second.client_url == "https://10.10.10.11:2379"
    assert (second.version, second.learner) == ("3.6.14", False)
    files = second.files
    assert files is not None
    assert files.settings.startswith("name: etcd-2\n")
    assert files.unit.startswith("# Written by etcd-node.")
    assert files.ca == "certPem of etcd-ca\n"
    assert files.certificate == "certPem of etcd-2\n"
    assert files.program == agent_file.sha256()
    assert files.data_dir == "/data/etcd"
    assert len(files.owner) == 16
    assert files.rolled_out
    assert files.repair == 0
    login = files.login
    assert (login.host, login.port, login.user, login.sudo) == ("10.10.10.11", 22, "admin", True)
    assert login.private_key == PRIVATE_KEY
    assert login.host_key == "ssh-ed25519 AAAA"
    assert three.root_passwords == (PASSWORD,)


@pytest.mark.parametrize(
    ("step", "field", "text"), [("rollout", "create", "3.6.14"), ("node", "update", "claim")]
)
def test_a_member_skipped_by_a_failed_update_is_not_rolled_out(
    step: str, field: str, text: str
) -> None:
    state = exported(cluster(3))
    (command,) = (
        resource for resource in state["resources"] if resource["urn"].endswith(f"::etcd-2-{step}")
    )
    assert text in command["inputs"][field]
    command["inputs"][field] = "from the update before"
    command["outputs"] = {}
    (desired_cluster,) = desired.read(state, "test")
    done = [member.files.rolled_out for member in desired_cluster.members if member.files]
    assert done == [True, False, True]


def test_a_state_of_another_version_or_an_interrupted_update_is_refused() -> None:
    for change, message in (
        ({"schema": 2}, "another version of this program"),
        (None, "interrupted"),
    ):
        state = exported(cluster(1))
        (instance,) = (
            resource
            for resource in state["resources"]
            if resource["type"] == "etcd-component:index:Instance"
        )
        if change:
            instance["outputs"]["desired"].update(change)
        else:
            instance["outputs"] = {}
        with pytest.raises(ReportedError, match=f"{message}.*run `pulumi up`"):
            desired.read(state, "test")


def test_access_is_not_compared_before_an_update_has_created_it() -> None:
    state = exported(cluster(3))
    (component,) = (
        resource
        for resource in state["resources"]
        if resource["type"] == "etcd-component:index:Cluster"
    )
    component["outputs"] = {}
    (desired_cluster,) = desired.read(state, "test")
    assert desired_cluster.access is None
    strangers = access.UsersAndRoles({"stranger": frozenset()}, {})
    assert analyze(with_actual_access(healthy(desired_cluster), strangers)).findings == ()


def test_jwt_tokens_are_part_of_the_desired_settings() -> None:
    (desired_cluster,) = desired.read(exported(cluster(1, auth_token="jwt")), "test")
    files = desired_cluster.members[0].files
    assert files is not None
    assert "auth-token: jwt" in files.settings
    assert files.rolled_out


def test_login_and_repair_number_are_read_per_host() -> None:
    declared = cluster(1)
    host = declared.instances[0]
    login = dataclasses.replace(
        host.node.login, user="root", sudo=False, private_key=None, agent=True, bastion=BASTION
    )
    node = dataclasses.replace(host.node, login=login)
    host = dataclasses.replace(host, node=node, repair=7, learner=True)
    (desired_cluster,) = desired.read(
        exported(dataclasses.replace(declared, instances=(host, *cluster(2).instances[1:]))), "test"
    )
    member = desired_cluster.members[0]
    assert member.learner
    assert member.files is not None
    assert member.files.repair == 7
    assert member.files.login == login


def test_the_clusters_of_a_stack_are_separate() -> None:
    clusters = desired.read(exported(cluster(1), cluster(1, name="other")), "test")
    assert [desired_cluster.name for desired_cluster in clusters] == ["etcd", "other"]
    assert [
        [member.name for member in desired_cluster.members] for desired_cluster in clusters
    ] == [["etcd-1"], ["other-1"]]
    other = clusters[1].members[0].files
    assert other is not None
    assert "other" in other.settings


def test_a_stack_without_a_cluster_is_an_error() -> None:
    whole = exported(cluster(1))
    states: list[dict[str, Any]] = [{}, {"resources": []}, {"resources": whole["resources"][:1]}]
    for state in states:
        with pytest.raises(
            ReportedError, match="the stack new has no cluster yet; run `pulumi up`"
        ):
            desired.read(state, "new")


def without(state: dict[str, Any], *ends: str) -> dict[str, Any]:
    """The state of an update that was interrupted before it created these resources."""
    return {
        "resources": [
            resource for resource in state["resources"] if not resource["urn"].endswith(ends)
        ]
    }


STEPS = ("node", "tls", "config", "member")


@pytest.mark.parametrize(
    ("ends", "missing"),
    [
        (("other-1-member", "other-2-member"), {"it has not joined yet"}),
        (
            ("other-1-config", "other-2-config", "other-1-member", "other-2-member"),
            {"it has no configuration yet"},
        ),
        (
            [f"other-{seq}-{step}" for seq in (1, 2) for step in STEPS],
            {"its node is not claimed yet"},
        ),
        (("other-client",), {"it has no client certificate yet"}),
    ],
)
def test_a_cluster_that_was_not_created_completely_is_reported(
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    three: DesiredCluster,
    ends: Iterable[str],
    missing: set[str],
) -> None:
    state = without(exported(cluster(1), cluster(2, name="other")), *ends)
    formed, other = desired.read(state, "test")
    assert not formed.missing
    assert {reason for _, reason in other.missing} == missing
    inspect_cluster = survey._inspect_cluster
    monkeypatch.setattr(backend, "export_state", lambda _: {"deployment": state})
    monkeypatch.setattr(
        survey,
        "_inspect_cluster",
        lambda desired_cluster, directory, over_ssh: (
            analyze(healthy(three))
            if desired_cluster == formed
            else inspect_cluster(desired_cluster, directory, over_ssh=over_ssh)
        ),
    )
    monkeypatch.setenv("PULUMI_STACK", "test")
    monkeypatch.setattr(survey, "_login_failure", lambda _: "")
    monkeypatch.setattr(survey.nodes, "inspect", lambda *_: "no node")
    monkeypatch.setattr(sys, "argv", ["etcd_component", "status", "test"])
    assert command_line.main() == ExitStatus.NO_QUORUM
    text = capsys.readouterr().out
    assert "\nother: NOT FORMED. " in text
    assert all(reason in text for reason in missing)
    if "other-1-node" in ends:
        assert text.endswith("preflight`, and correct what it reports.\n  2. Run `pulumi up`.\n")
    else:
        assert text.endswith("\nFix: run `pulumi up`.\n")


def test_lost_members_and_pending_deletions_are_ignored() -> None:
    declared = cluster(3)
    lost = dataclasses.replace(declared.instances[2], lost=True)
    state = exported(dataclasses.replace(declared, instances=(*declared.instances[:2], lost)))
    # The resources of a lost node stay in the state.
    before = exported(declared)["resources"]
    state["resources"] += [resource for resource in before if "etcd-3-" in resource["urn"]]
    state["resources"] += [
        {**resource, "delete": True} for resource in before if "etcd-1" in resource["urn"]
    ]
    (desired_cluster,) = desired.read(state, "test")
    assert [member.name for member in desired_cluster.members] == ["etcd-1", "etcd-2"]


def test_the_repr_of_a_cluster_shows_no_secret(three: DesiredCluster) -> None:
    for secret in (PASSWORD, PRIVATE_KEY, "privateKeyPem"):
        assert secret not in repr(three)


# ---- findings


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


# ---- output


def test_an_ipv6_host_is_quoted_in_the_inventory_line() -> None:
    declared = cluster(1)
    host = declared.instances[0]
    node = dataclasses.replace(host.node, address="fd00::1")
    moved = dataclasses.replace(
        declared, instances=(dataclasses.replace(host, node=node, repair=2),)
    )
    (desired_cluster,) = desired.read(exported(moved), "test")
    report = analyze(with_facts(healthy(desired_cluster), 1, is_enabled=False))
    assert list(formats.edits(report)) == ['"fd00::1": { etcd_seq: 1, etcd_repair: 3 }']
    assert "[fd00::1]:2379" in formats.as_text([report], width=100, colour=False)


def everything_wrong(desired_cluster: DesiredCluster) -> Report:
    backup = BackupFacts("s3", 3600, 86400, 0, 1, 0, "it is full")
    changes = {"is_enabled": False, "unit_file": "\x1b[2Jx" * 200, "backups": (backup,)}
    observation = with_facts(healthy(desired_cluster), 2, **changes)
    return analyze(with_status(observation, 3, error="\x1b[31m" + "long " * 60))


def test_the_table_fits_a_terminal_and_has_no_control_characters(three: DesiredCluster) -> None:
    text = formats.as_text([everything_wrong(three)], width=100, colour=False)
    assert "\x1b" not in text
    lines = [line for line in text.splitlines() if not line.startswith("      ")]
    assert max(len(line) for line in lines) <= 118
    assert "\x1b[1;33m" in formats.as_text([everything_wrong(three)], width=100, colour=True)


def test_the_json_output_is_documented_and_contains_no_secret(three: DesiredCluster) -> None:
    document = formats.as_json("test", [analyze(healthy(three)), everything_wrong(three)])
    assert document["exit"] == 1
    assert [entry["exit"] for entry in document["clusters"]] == [0, 1]
    page = (Path(__file__).parents[3] / "docs/reference/status.md").read_text()

    def keys(value: Any) -> set[str]:
        if isinstance(value, dict):
            return {*value, *(key for each in value.values() for key in keys(each))}
        return {key for each in value for key in keys(each)} if isinstance(value, list) else set()

    assert {key for key in keys(document) if f"`{key}`" not in page} == set()
    for secret in (PASSWORD, "OPENSSH", "privateKeyPem"):
        assert secret not in json.dumps(document)


def test_a_member_that_has_missed_a_revocation_is_reported():
    state, before = exported(cluster(3, revoked=("1f",))), exported(cluster(3))
    new, old = (
        next(each for each in one["resources"] if each["urn"].endswith("-2-tls"))
        for one in (state, before)
    )
    new.update(old)
    (declared,) = desired.read(state, "test")
    assert findings(healthy(declared)) == [("revocation-pending", "etcd-2", "up")]


def test_a_wrong_command_line_has_another_exit_status_than_a_lost_quorum(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "argv", ["etcd_component", "status"])
    assert command_line.main() == ExitStatus.UNREADABLE
    monkeypatch.setattr(sys, "argv", ["etcd_component", "status", "prod"])
    monkeypatch.setenv("PATH", "/nowhere")
    assert command_line.main() == ExitStatus.UNREADABLE
    assert "`pulumi` is not on PATH" in capsys.readouterr().err


# ---- nodes


def login(**more: Any) -> model.Login:
    own = model.Login("10.0.0.1", 2200, "admin", True, "THE KEY", None, False, "ssh-ed25519 AAAA")
    return dataclasses.replace(own, **more)


def test_private_keys_are_in_files_that_only_the_owner_can_read(tmp_path: Path) -> None:
    directory = tmp_path / "private"
    client.prepare(login(private_key_passphrase="open sesame", bastion=BASTION), directory)
    assert stat.S_IMODE(directory.stat().st_mode) == 0o700
    for file in directory.iterdir():
        assert stat.S_IMODE(file.stat().st_mode) & 0o077 == 0, file
    shown = subprocess.run(
        ["ssh", "-G", "-F", directory / "config", "node"],
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    for line in (
        "hostname 10.0.0.1",
        "port 2200",
        "user admin",
        "proxyjump bastion",
        "stricthostkeychecking true",
        "identitiesonly yes",
    ):
        assert f"\n{line}\n" in f"\n{shown}", line
    assert (directory / "node.known").read_text() == "node ssh-ed25519 AAAA\n"


def test_a_login_without_a_key_needs_an_ssh_agent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    with pytest.raises(InspectionError, match="no agent runs here"):
        client.prepare(login(private_key=None, agent=True), tmp_path / "x")


def document(**more: Any) -> dict[str, Any]:
    """The facts that a node prints about an instance without drift."""
    fields = dataclasses.asdict(Facts(owner="a", program="00", stage="joined", data="whole"))
    return {"schema": 1, **fields, **more}


def test_the_facts_of_a_node_may_follow_a_login_banner() -> None:
    member = {"ID": "255", "name": "n", "peerURLs": ["p"], "clientURLs": ["c"], "isLearner": True}
    printed = document(drop_ins=["/x", "/y"], members=[member], rejoin=3, is_loaded=False)
    parsed = parse(f"Welcome!\n{json.dumps(printed)}\n")
    assert (parsed.owner, parsed.stage, parsed.rejoin, parsed.is_loaded) == (
        "a",
        "joined",
        3,
        False,
    )
    assert parsed.drop_ins == ("/x", "/y")
    assert parsed.members == (ListedMember(255, "n", ("p",), ("c",), is_learner=True),)
    bare = parse('{"schema": 1, "owner": "", "program": "", "stage": "none"}')
    assert (bare.stage, bare.members) == ("none", ())


def test_output_without_facts_is_refused() -> None:
    for text in (
        "Welcome to this machine\n",
        "",
        "[]",
        '{"owner": "a"}',
        "owner=a\nmembership=joined\n",
    ):
        with pytest.raises(InspectionError, match="unexpected output from the node"):
            parse(text)


@pytest.mark.parametrize(
    "more",
    [
        {"schema": 2},
        {"owner": None},
        {"rejoin": "3"},
        {"is_loaded": "yes"},
        {"drop_ins": [1]},
        {"members": [{"ID": "x"}]},
        {"members": "none"},
    ],
)
def test_facts_of_another_version_are_refused(more: dict[str, Any]) -> None:
    with pytest.raises(InspectionError, match="has another version; run `pulumi up`"):
        parse(json.dumps(document(**more)))


def test_incomplete_facts_are_refused() -> None:
    printed = document()
    del printed["unit"]
    with pytest.raises(InspectionError, match="has another version"):
        parse(json.dumps(printed))


# ---- users and roles


APP = model.Role(
    "app",
    (
        model.Permission("readwrite", "prefix", "/my app/"),
        model.Permission("read", "key", "/a"),
        model.Permission("write", "range", "/c", "/f"),
    ),
)
ANSWERS: dict[str, dict[str, Any]] = {
    "auth/user/list": {"users": ["root", "zoe"]},
    "auth/role/list": {"roles": ["app", "root"]},
    "auth/user/get": {"roles": ["app"]},
    "auth/role/get": {
        "perm": [
            {"key": "L2E="},
            {"permType": "WRITE", "key": "L2M=", "range_end": "L2Y="},
            {"permType": "READWRITE", "key": "L215IGFwcC8=", "range_end": "L215IGFwcDA="},
        ]
    },
}


def with_actual_access(observation: Observation, actual: access.UsersAndRoles) -> Observation:
    return dataclasses.replace(
        observation, status=dataclasses.replace(observation.status, access=actual)
    )


@pytest.fixture(scope="module")
def with_access() -> Observation:
    users = (model.User("zoe", ("app",)),)
    (desired_cluster,) = desired.read(exported(cluster(1, roles=(APP,), users=users)), "test")
    return with_actual_access(healthy(desired_cluster), access.fetch(lambda path, _: ANSWERS[path]))


def test_users_and_roles_are_compared_with_the_declared_ones(with_access: Observation) -> None:
    assert with_access.cluster.access == with_access.status.access
    actual = access.UsersAndRoles(
        {"zoe": frozenset({"other"}), "stranger": frozenset()}, {"by hand": frozenset()}
    )
    findings = analyze(with_actual_access(with_access, actual)).findings
    assert [
        (finding.message.partition(";")[0], finding.member, finding.note) for finding in findings
    ] == [
        ("role app is missing", "etcd-1", False),
        ("user zoe has other roles than declared: other", "etcd-1", False),
        ("not in the inventory: user stranger and role by hand", "", True),
    ]
    assert "etcd_unmanaged_access" in findings[-1].message
    pigstys = dataclasses.replace(
        with_access, cluster=dataclasses.replace(with_access.cluster, serves_pigsty=True)
    )
    assert "remove" not in analyze(with_actual_access(pigstys, actual)).findings[-1].message
    declared = with_access.cluster.access
    assert declared is not None
    (other,) = access.differences(
        declared, access.UsersAndRoles(declared.users, {"app": frozenset()})
    )
    assert other == "role app has other permissions than declared"
    (gone,) = access.differences(declared, access.UsersAndRoles({}, declared.roles))
    assert gone == "user zoe is missing"


def test_a_cluster_from_arguments_is_reported_in_their_terms(plain_certificates: None) -> None:
    state = exported(cluster(3))
    (component,) = (each for each in state["resources"] if each["type"] == CLUSTER)
    component["outputs"] = {**component["outputs"], "terms": "arguments"}
    (declared,) = desired.read(state, "test")
    report = analyze(with_facts(healthy(declared), 2, certificate=""))
    text = formats.as_text([report], width=200, colour=False)
    assert "Fix: set this in the program" in text
    assert "`repair=1` on the node with `seq=2` (10.10.10.11)" in text
    assert "etcd_" not in text
    (document,) = formats.as_json("test", [report])["clusters"]
    assert document["edits"] == ["10.10.10.11: { etcd_seq: 2, etcd_repair: 1 }"]
