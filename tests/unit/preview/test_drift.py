"""Drift and gates in a preview."""

from __future__ import annotations

import asyncio
import dataclasses
import ssl
import threading
import time
from functools import partial
from pathlib import Path
from typing import Any, cast
from unittest.mock import Mock

import pytest

from dev.waiting import eventually
from etcd_component.advice.message import Rank
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.etcd_api.members import Alarm
from etcd_component.model import Restore
from etcd_component.observe import drift
from etcd_component.plan.types import names_of
from etcd_component.preview.drift_warnings import warnings
from etcd_component.preview.gates import refusals
from etcd_component.resources.review.phases import UpdateReview
from etcd_component.shared.diagnosis import links
from etcd_component.shared.diagnosis.readings import Readings
from etcd_component.shared.observation.member import ObservedMember
from etcd_component.shared.protocol.facts import Facts
from etcd_component.ssh import client
from etcd_component.ssh.errors import InspectionError
from etcd_component.state.decoding.stack import from_export
from etcd_component.status.analysis import analyze
from etcd_component.status.collect import desired, members, nodes
from etcd_component.status.collect.members import ClusterStatus
from etcd_component.status.collect.reachability import peers_reaching
from etcd_component.status.findings.members.health import NOT_HEALTHY
from etcd_component.status.findings.nodes.files import UNIT
from etcd_component.status.results import Observation, StatusFinding
from tests.support.running.waiting import NEVER
from tests.unit.helpers.plan.plans import plan_of, plan_with
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import state_after
from tests.unit.preview.predictions import observation, state
from tests.unit.status.observations import (
    DOWN,
    facts,
    listed_member,
    with_facts,
    with_members,
    with_members_down,
    with_status,
)

__all__ = ["observation", "state"]

NO_RESTART = {}
RESTART = {"restarts": ("etcd-1", "etcd-2", "etcd-3")}


@pytest.fixture(autouse=True)
def plain_certificates(monkeypatch: pytest.MonkeyPatch) -> None:
    """Certificates in these tests are plain text, not PEM."""
    monkeypatch.setattr(ssl, "PEM_cert_to_DER_cert", str.encode)


def drift_warnings(observation: Observation, step: dict = NO_RESTART) -> list[str]:
    return [*map(str, warnings(analyze(observation), plan_with(**step)))]


# --- drift


def test_without_drift_there_is_no_warning(observation: Observation) -> None:
    assert drift_warnings(observation) == []
    assert drift_warnings(observation, RESTART) == []


def test_the_preview_of_a_restore_advises_no_other_cure(observation: Observation) -> None:
    report = analyze(with_facts(observation, 2, is_enabled=False))
    start = by_hand(Action.OTHER, "start another machine")
    found = StatusFinding(NOT_HEALTHY, "no leader", start), StatusFinding(UNIT, "differs", start)
    plan = plan_of(state_after(recorded(cluster(3))), cluster(3, restore=Restore(1, file="a")))
    (warning,) = map(str, warnings(dataclasses.replace(report, findings=found), plan))
    assert warning == "cluster etcd has these problems before the restore:\n  differs"


def test_all_drift_of_a_cluster_is_in_one_warning(observation: Observation) -> None:
    files = observation.cluster.members[1].files
    assert files is not None
    edited = files.settings.replace("snapshot-count: 10000", "snapshot-count: 5")
    (warning,) = drift_warnings(with_facts(observation, 2, configuration=edited, is_enabled=False))
    assert warning.splitlines() == [
        "cluster etcd has drifted (`etcd-cluster status` shows how to fix it):",
        "  etcd-2: etcd.yaml differs from the stack",
        "      - snapshot-count: 10000",
        "      + snapshot-count: 5",
        "  etcd-2: its systemd unit is disabled: no start at boot",
    ]


def test_a_node_that_was_not_inspected_is_reported(observation: Observation) -> None:
    unreachable = dataclasses.replace(
        observation, facts={**observation.facts, "etcd-3": "no answer within 3 s"}
    )
    (warning,) = drift_warnings(unreachable)
    assert "etcd-3: node not inspected: no answer within 3 s" in warning
    assert "has drifted" not in warning
    (warning,) = drift_warnings(with_facts(unreachable, 2, is_enabled=False))
    assert "has drifted" in warning


def test_if_no_member_is_reachable_only_findings_about_nodes_are_reported(
    observation: Observation,
) -> None:
    for seq in (1, 2, 3):
        observation = with_status(observation, seq, **DOWN)
    observation = dataclasses.replace(observation, status=ClusterStatus(error="nobody answers"))
    assert drift_warnings(observation, RESTART) == []
    (warning,) = drift_warnings(with_facts(observation, 2, unit="failed"))
    assert "etcd-2: its systemd unit is failed" in warning


@pytest.mark.parametrize(("count", "last"), [(12, "  drift 12"), (13, "  ... and 1 more")])
def test_a_long_list_of_findings_is_shortened(
    observation: Observation, count: int, last: str
) -> None:
    drift = tuple(StatusFinding(UNIT, f"drift {number}") for number in range(1, count + 1))
    (warning,) = map(
        str, warnings(dataclasses.replace(analyze(observation), findings=drift), plan_with())
    )
    assert warning.splitlines()[-1] == last
    assert len(warning.splitlines()) == 1 + count


def test_the_drift_of_a_stopped_member_is_the_warning_that_it_is_down(observation):
    stopped = with_facts(with_members_down(observation, 2), 2, unit="inactive")
    (warning,) = warnings(analyze(with_facts(stopped, 3, is_enabled=False)), plan_with())
    assert (warning.code, warning.subjects) == ("member-down", ("etcd-2",))


@pytest.mark.parametrize(("leaderless", "rank"), [((), Rank.WARNING), ((1, 3), Rank.URGENT)])
def test_a_lost_quorum_is_urgent_and_its_refusal_stays_below_it(observation, leaderless, rank):
    for seq in leaderless:
        observation = with_status(observation, seq, error="no leader")
    report = analyze(with_facts(with_members_down(observation, 2), 2, is_enabled=False))
    assert [each.rank for each in warnings(report, plan_with(**RESTART))] == [rank, rank]


def test_drift_that_explains_no_outage_leaves_the_warning_that_a_member_is_down(observation):
    silent = with_facts(with_members_down(observation, 2), 2, is_enabled=False)
    (warning,) = warnings(analyze(silent), plan_with())
    assert warning.details == ("etcd-2: its systemd unit is disabled: no start at boot",)
    assert warning.subjects == ()


# --- gates


def test_a_member_that_has_left_the_cluster_blocks_no_restart(observation: Observation) -> None:
    listed = [member for member in observation.status.members or () if member.name != "etcd-3"]
    status = dataclasses.replace(observation.status, members=tuple(listed))
    reported = drift_warnings(
        dataclasses.replace(with_members_down(observation, 3), status=status), RESTART
    )
    assert not any("would not restart" in text for text in reported)


@pytest.mark.parametrize(
    ("down", "step", "reason"),
    [
        ((), RESTART, ""),
        ((3,), NO_RESTART, ""),
        (
            (3,),
            RESTART,
            "etcd-3 is unhealthy (no answer), so etcd-1 and etcd-2 would not restart",
        ),
        ((3,), {"restarts": ("etcd-3",)}, ""),
        (
            (3,),
            {"size": 4},
            "etcd-3 is unhealthy (no answer), so etcd-4 could not join",
        ),
        ((), {"size": 2}, ""),
        ((3,), {"size": 2}, ""),
        (
            (2,),
            {"size": 2},
            (
                "etcd-3 could not leave: 2 of the 2 remaining voters must be healthy, but only 1"
                " are (unhealthy: etcd-2); start them first"
            ),
        ),
        ((), {"version": "3.7.1", "restarts": ("etcd-1",)}, ""),
        (
            (2,),
            {"version": "3.7.1", "restarts": ("etcd-1",)},
            "no member can change to etcd 3.7.1: etcd-2 does not answer at 10.10.10.11:2379",
        ),
    ],
)
def test_an_update_that_the_nodes_would_refuse_is_reported(
    observation: Observation, down: tuple[int, ...], step: dict, reason: str
) -> None:
    assert list(refusals(analyze(with_members_down(observation, *down)), plan_with(**step))) == (
        [reason] if reason else []
    )


def test_an_alarm_blocks_restarts_unless_a_larger_quota_fixes_it(
    observation: Observation,
) -> None:
    members = [listed_member(member) for member in observation.cluster.members]
    full = with_status(observation, 1, size=1000, quota=1000)
    alarmed = with_members(full, *members, alarms=(Alarm(1, "NOSPACE"),))
    (refusal,) = refusals(analyze(alarmed), plan_with(**RESTART, quota_bytes=0))
    assert refusal == (
        "no member restarts while the alarm NOSPACE is raised: run `etcd-cluster defrag`; or raise"
        " etcd_quota, run `pulumi up` and then `etcd-cluster defrag` [rule: nospace-alarm]"
    )
    fix = plan_with(**RESTART, quota_bytes=16 << 30)
    assert list(refusals(analyze(alarmed), fix)) == []
    assert list(refusals(analyze(alarmed), plan_with())) == []


def test_a_change_of_version_is_checked_against_the_running_versions(
    observation: Observation,
) -> None:
    for seq in (1, 2, 3):
        observation = with_status(observation, seq, version="3.5.35", cluster_version="3.5.0")
    (refusal,) = refusals(analyze(observation), plan_with(version="3.7.1", restarts=("etcd-1",)))
    assert "one minor version at a time" in refusal


def test_planned_changes_follow_from_state_and_inventory() -> None:
    def changes(model):
        plan = plan_of(state_after(recorded(cluster(3))), model)
        assert (plan.restore, plan.lost) == (None, [])
        return names_of(plan.restarting), names_of(plan.joining), names_of(plan.leaving)

    assert changes(cluster(3)) == ([], [], [])
    assert changes(cluster(3, quota_bytes=16 << 30)) == (["etcd-1", "etcd-2", "etcd-3"], [], [])
    assert changes(cluster(4)) == ([], ["etcd-4"], [])
    assert changes(cluster(2)) == ([], [], ["etcd-3"])


# --- observer


@pytest.fixture
def node_answers(monkeypatch: pytest.MonkeyPatch, observation: Observation) -> dict[str, Any]:
    """Nodes and members that answer at once, unless a test replaces the answer of a node."""
    answers: dict[str, Any] = {}
    assert nodes.SECONDS > drift.SECONDS
    monkeypatch.setattr(drift, "SECONDS", NEVER)

    def inspect_node(cluster: str, data_dir: str, ssh_client: Any) -> Facts:
        assert ssh_client.login.sudo
        name = ssh_client.directory.name
        if name in answers:
            return cast("Facts", answers[name]())
        return next(facts(member) for member in observation.cluster.members if member.name == name)

    def answer_query(*_: Any) -> tuple[dict[str, ObservedMember], ClusterStatus]:
        return dict(observation.members), observation.status

    monkeypatch.setattr(
        client, "prepare", lambda login, directory, dial_seconds: client.SshClient(directory, login)
    )
    monkeypatch.setattr(nodes, "inspect", inspect_node)
    monkeypatch.setattr(members, "client_context", lambda cluster, directory: None)
    monkeypatch.setattr(drift, "query_members", answer_query)
    return answers


def test_all_nodes_are_inspected_with_the_logins_of_the_inventory(
    node_answers: dict[str, Any], state: dict[str, Any]
) -> None:
    observer = drift.DriftObserver([cluster(3)], from_export({"deployment": state}))
    (report,) = observer.reports()
    assert {row.name for row in report.rows if row.facts} == {"etcd-1", "etcd-2", "etcd-3"}
    assert observer.problem == ""


@pytest.fixture
def firewall(node_answers, observation, monkeypatch):
    """Members answer only through a node."""

    def query(_cluster, _tls, relays, *_):
        seen = observation.members
        return {
            url: seen[url] if url in relays else ObservedMember() for url in seen
        }, observation.status

    monkeypatch.setattr(drift, "query_members", query)


def test_members_behind_a_firewall_are_queried_through_their_nodes(firewall, state):
    (report,) = drift.DriftObserver([cluster(3)], from_export({"deployment": state})).reports()
    assert [row.observed.healthy for row in report.rows] == [True] * 3


@pytest.fixture
def hang():
    """Answer only after the test."""
    ended = threading.Event()
    yield ended.wait
    ended.set()


def await_answers(observer, *names):
    for thread in (observer._members_thread, *map(observer._node_threads.get, names)):
        thread.join()


def test_a_node_that_hangs_does_not_delay_a_preview(node_answers, state, monkeypatch, hang):
    monkeypatch.setattr(drift, "SECONDS", 0.5)
    node_answers["etcd-2"] = hang
    observer = drift.DriftObserver([cluster(3)], from_export({"deployment": state}))
    await_answers(observer, "etcd-1", "etcd-3")
    (report,) = observer.reports()
    findings = [finding for finding in report.findings if finding.key == "not-inspected"]
    assert [finding.member for finding in findings] == ["etcd-2"]


def test_nodes_may_answer_as_long_as_the_preview_runs(
    node_answers: dict[str, Any], state: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(drift, "SECONDS", 0)
    state_export = from_export({"deployment": state})
    (model,) = desired.read(state, "test")
    is_late = threading.Event()

    def answer_late() -> Facts:
        is_late.wait()
        return facts(model.members[1])

    node_answers["etcd-2"] = answer_late
    observer = drift.DriftObserver([cluster(3)], state_export)
    is_late.set()
    await_answers(observer, "etcd-1", "etcd-2", "etcd-3")
    (report,) = observer.reports()
    assert "not-inspected" not in {finding.key for finding in report.findings}


def with_link_to_second(member, outcome):
    found = (links.Link("etcd-2", "10.10.10.11", 2380, outcome),) if outcome else ()
    return dataclasses.replace(facts(member), readings=Readings(network=links.Network(found)))


@pytest.mark.parametrize("has_login", [True, False])
def test_a_node_that_answers_late_still_leads_to_a_member(
    has_login, firewall, node_answers, state, monkeypatch
):
    monkeypatch.setattr(drift, "SECONDS", 0)
    monkeypatch.setattr(nodes, "SECONDS", 0)
    (model,) = desired.read(state, "test")
    is_late = threading.Event()

    def answer_late(member):
        is_late.wait()
        is_inspected = has_login or member.name != "etcd-2"
        return with_link_to_second(member, links.ANSWERED) if is_inspected else "timed out"

    node_answers |= {each.name: partial(answer_late, each) for each in model.members}
    observer = drift.DriftObserver([cluster(3)], from_export({"deployment": state}))
    observer._members_thread.join(0.2)  # It must not give up meanwhile.
    is_late.set()
    await_answers(observer, "etcd-1", "etcd-2", "etcd-3")
    (report,) = observer.reports()
    assert [row.observed.healthy for row in report.rows] == [True] * 3


@pytest.mark.parametrize("slow", ["etcd-2", "etcd-3"])
def test_a_node_that_hangs_does_not_use_up_the_time_of_a_peers_relay(
    slow, node_answers, observation, state, monkeypatch, hang
):
    monkeypatch.setattr(drift, "SECONDS", 0)
    monkeypatch.setattr(drift, "GRACE", 0)
    monkeypatch.setattr(nodes, "SECONDS", 0)
    monkeypatch.setattr(drift, "_RELAY_SECONDS", NEVER)
    first, second, _ = observation.cluster.members
    node_answers["etcd-1"] = partial(with_link_to_second, first, links.ANSWERED)
    node_answers["etcd-2"] = lambda: "timed out"
    node_answers[slow] = hang
    has_facts = threading.Event()

    def query(_cluster, _tls, relays, *_):
        has_facts.wait()
        silent = {} if relays else {second.client_url: ObservedMember()}
        return {**observation.members, **silent}, observation.status

    def look_slowly(name, seen):
        time.sleep(0.2)  # The preview must not give up meanwhile.
        return peers_reaching(name, seen)

    monkeypatch.setattr(drift, "query_members", query)
    monkeypatch.setattr(drift, "peers_reaching", look_slowly)
    observer = drift.DriftObserver([cluster(3)], from_export({"deployment": state}))
    observer._node_threads["etcd-1"].join()
    has_facts.set()
    eventually("the direct query", lambda: observer._has_unreached, NEVER, pause=0.01)
    (report,) = observer.reports()
    assert [row.observed.healthy for row in report.rows] == [True] * 3


@pytest.mark.parametrize(
    ("outcomes", "way"),
    [
        ((links.REFUSED, links.REFUSED), ""),
        ((links.REFUSED, None), "etcd-3"),
        ((None, links.ANSWERED), "etcd-3"),
    ],
)
def test_a_peer_whose_probe_was_late_is_tried_last(outcomes, way, node_answers, state):
    first, _, third = desired.read(state, "test")[0].members
    node_answers["etcd-2"] = lambda: "timed out"
    for member, outcome in zip((first, third), outcomes, strict=True):
        node_answers[member.name] = partial(with_link_to_second, member, outcome)
    observer = drift.DriftObserver([cluster(3)], from_export({"deployment": state}))
    assert observer._find_relay_node("etcd-2", desired.read(state, "test")[0]) == way
    observer.clean_up()


def test_a_relayed_answer_is_not_compared_with_older_ones(
    node_answers, state, observation, monkeypatch
):
    second = observation.cluster.members[1].client_url

    def query(_cluster, _tls, relays, _seconds, known=None):
        now = {
            url: dataclasses.replace(each, applied=5000 if relays else 1000)
            for url, each in observation.members.items()
        }
        answer = {second: now[second] if relays else ObservedMember()}
        return now | (known or {}) | answer, observation.status

    monkeypatch.setattr(drift, "query_members", query)
    (report,) = drift.DriftObserver([cluster(3)], from_export({"deployment": state})).reports()
    assert [row.observed.applied for row in report.rows] == [5000] * 3


def test_an_unreachable_node_is_reported_with_the_reason(
    node_answers: dict[str, Any], state: dict[str, Any]
) -> None:
    def refuse() -> None:
        raise InspectionError("connect to host 10.10.10.11: Connection refused")

    node_answers["etcd-2"] = refuse
    (report,) = drift.DriftObserver([cluster(3)], from_export({"deployment": state})).reports()
    (unreachable,) = [finding for finding in report.findings if finding.key == "not-inspected"]
    assert "Connection refused" in unreachable.message


def test_new_nodes_do_not_delay_a_preview(node_answers, hang):
    node_answers["etcd-1"] = hang
    observer = drift.DriftObserver([cluster(3)], from_export({"deployment": {}}))
    assert observer.reports() == []
    assert observer.problem == ""


def test_private_keys_are_deleted_after_the_inspection(
    node_answers: dict[str, Any], state: dict[str, Any]
) -> None:
    observer = drift.DriftObserver([cluster(3)], from_export({"deployment": state}))
    directory = Path(observer._directory.name)
    assert directory.stat().st_mode & 0o077 == 0
    asyncio.run(UpdateReview._show_drift(Mock(), observer, None))
    assert not directory.exists()


def test_the_summary_of_a_resumed_update_does_not_end_the_observation(firewall, state, monkeypatch):
    monkeypatch.setattr(drift, "SECONDS", 0)
    is_late, query = threading.Event(), drift.query_members
    monkeypatch.setattr(drift, "query_members", lambda *given: is_late.wait() and query(*given))
    observer = drift.DriftObserver([cluster(3)], from_export({"deployment": state}))
    assert (observer.reports(), observer.problem) == ([], "timed out while querying a member")
    assert Path(observer._directory.name).exists(), "a relay needs the keys"
    for thread in observer._node_threads.values():
        thread.join()
    is_late.set()
    await_answers(observer)
    (report,) = observer.reports()
    assert ([row.observed.healthy for row in report.rows], observer.problem) == ([True] * 3, "")
