"""What the agent observes of other members before a restart or a version change."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.etcd import survey
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.etcd.observe import clock_of
from etcd_component.agent.member.turns import gate
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.connection import Connection
from etcd_component.etcd_api.errors import (
    AnswerTimeout,
    EtcdError,
    TokenInvalid,
    UnexpectedAnswer,
)
from etcd_component.etcd_api.members import Alarm, Member, Versions
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members.gate import Pass
from etcd_component.shared.observation.member import ObservedMember
from tests.unit.agent.fake_etcd import instance, member
from tests.unit.agent.fake_members import FakeMembers, FakeSession
from tests.unit.agent.member.turns.sessions import (
    LEARNER,
    OWN,
    READY,
    STATUS,
    TWO,
    UNSTARTED,
    healthy_session,
    pass_gate,
)
from tests.unit.helpers.codes import Code

__all__ = ["pass_gate"]

if TYPE_CHECKING:
    from pathlib import Path


def observe(client: FakeMembers, session: FakeSession) -> Any:
    return gate.observe_members(instance(), replace(session, client=client))  # type: ignore[arg-type]


def seen(entry, **values):
    return replace(ObservedMember.from_entry(entry), **values)


def test_a_voter_that_is_known_to_be_down_is_not_queried_and_closes_the_gate():
    view = gate.observe_members(
        instance(), healthy_session(client=FakeMembers(ready=READY)), {TWO.id}
    )
    assert gate.decide(view).reason == "etcd-2 at https://m2:2379 does not answer: nothing"


def test_own_member_is_identified_by_either_peer_url(monkeypatch):
    def decide(*peer_urls):
        monkeypatch.setattr(type(instance()), "peer_urls", peer_urls)
        return gate.decide(observe(FakeMembers(ready=READY), healthy_session()))

    new_url = "https://one:2390"
    assert decide(OWN.peer_url, new_url).own == decide(new_url, OWN.peer_url).own == OWN
    # With the new URL alone, the member is taken for another one.
    assert decide(new_url).reason == Code("member-not-ready", name="etcd-1")


def test_gate_observes_every_other_member() -> None:
    view = observe(FakeMembers(ready=READY), healthy_session())
    assert view.others == tuple(
        seen(each, healthy=True).with_status(STATUS) for each in (TWO, LEARNER)
    )
    assert (view.listed, view.alarms) == ([OWN, TWO, LEARNER], ())
    assert view.reference == ObservedMember(address=OWN.client_url).with_status(STATUS)


@pytest.mark.parametrize(
    ("failure", "missing"),
    [
        ({"member_list": AnswerTimeout("late")}, "member list"),
        ({"alarm_list": AnswerTimeout("late")}, "alarms"),
        ({"statuses": {"https://one:2379": AnswerTimeout("late")}}, "status"),
    ],
)
def test_unanswered_request_leaves_its_observation_empty(
    failure: dict[str, Any], missing: str
) -> None:
    view = observe(FakeMembers(), healthy_session(**failure))
    assert missing in gate.decide(view).reason
    assert view.reference.error == "late"
    assert all(each.error for each in view.members)


def test_observation_records_why_a_member_has_no_status() -> None:
    statuses = {
        "https://one:2379": STATUS,
        "https://m2:2379": AnswerTimeout("late"),
        "https://m3:2379": TokenInvalid("invalid auth token"),
    }
    view = observe(
        FakeMembers(ready=READY),
        healthy_session(statuses=statuses, member_list=(OWN, TWO, LEARNER, UNSTARTED)),
    )
    assert view.others == (
        seen(TWO, error="late", healthy=True),
        seen(LEARNER, error="invalid auth token", token_refused=True, healthy=True),
        seen(UNSTARTED, error="it never started"),
    )


def test_gate_compares_the_running_quotas_with_that_of_the_settings(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """During a version change, etcd's configuration keeps the former quota until the restart."""
    metrics = {
        (f"https://{name}:2379", "/metrics"): f"etcd_server_quota_backend_bytes {quota}\n"
        for name, quota in (("one", "8.5e+09"), ("m2", "9e+09"))
    }
    monkeypatch.setattr(
        "etcd_component.shared.io.files.read_text",
        lambda path: f"quota-backend-bytes: {9 * 10**9 if path.stem == 'settings' else 1}\n",
    )
    view = observe(FakeMembers(texts=metrics), healthy_session())
    assert (view.own.quota, view.desired_quota) == (8.5e9, 9e9)
    assert [other.quota for other in view.others] == [9e9, 0]


# ---- waiting at the gate


def test_gate_passes_for_healthy_cluster(pass_gate: Any, tmp_path: Path) -> None:
    assert pass_gate(healthy_session()) == Pass(OWN, leads=False, successor=TWO)
    assert list((tmp_path / "run").iterdir()) == []


def test_alarm_blocks_restart_of_running_member_only(pass_gate: Any) -> None:
    session = healthy_session(alarm_list=(Alarm(2, "CORRUPT"),))
    with pytest.raises(Refusal) as refused:
        pass_gate(session)
    assert str(refused.value) == (
        "etcd-1 is not restarted because the cluster could lose its quorum: the alarm CORRUPT is"
        " raised; `etcdctl alarm list` shows the member. Fix that and run `pulumi up` again. For a"
        " machine that will not come back, set etcd_lost: true on its host; for one with a new"
        " address, write that in its line"
    )
    # A member that is down may start.
    assert pass_gate(session, runs=False) is None


def test_restart_is_refused_if_start_record_cannot_be_written(
    pass_gate: Any, tmp_path: Path
) -> None:
    (tmp_path / "run").write_text("a file, and no directory")
    with pytest.raises(
        Refusal, match="/run/etcd-node, which records what a member was started with, is not"
    ):
        pass_gate(healthy_session())


def test_gate_removes_learner_that_never_started(
    pass_gate: Any, capsys: pytest.CaptureFixture[str]
) -> None:
    session = healthy_session(member_list=(OWN, TWO, UNSTARTED))
    assert pass_gate(session).abandoned == (UNSTARTED,)
    assert session.calls == [("cluster/member/remove", {"ID": "4"}, "")]
    assert "the member 4 at https://m4:2380, a learner that never started, was removed" in (
        capsys.readouterr().out
    )
    pass_gate(healthy_session(member_list=(OWN, TWO, UNSTARTED), error=EtcdError("no")))
    assert "cannot be removed: no" in capsys.readouterr().out


def test_gate_reports_unhealthy_learner(pass_gate: Any, capsys: pytest.CaptureFixture[str]) -> None:
    statuses = {**healthy_session().statuses, "https://m3:2379": AnswerTimeout("late")}
    pass_gate(healthy_session(statuses=statuses))
    assert (
        "restarted with an unhealthy learner, which does not count for the quorum: etcd-3 at"
        " https://m3:2379 does not answer: late." in capsys.readouterr().out
    )


# ---- after the restart


def metrics_text(*lines: str) -> str:
    return "\n".join(["etcd_server_has_leader 1", *lines, ""])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (metrics_text('etcd_network_active_peers{Local="2",Remote="1f"} 2'), 2),
        (metrics_text('etcd_network_active_peers{Local="2",Remote="1f"} 0'), 0),
        (metrics_text('etcd_network_active_peers{Local="1f",Remote="2"} 2'), 0),
        (metrics_text('etcd_network_active_peers{Local="2",Remote="1f0"} 2'), 0),
        (metrics_text(), 0),
        ("etcd_server_has_leader 0\n", None),
        ("", None),
        ("something else", None),
    ],
)
def test_peer_connections_to_restarted_member_are_counted(text: str, expected: int | None) -> None:
    client = FakeMembers(texts={("https://m2:2379", "/metrics"): text})
    assert gate._count_connections(client, TWO, 31) == expected  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("listed", "expected"),
    [
        (None, "etcd-1 was restarted, but does not return its member list: connection refused"),
        ((TWO,), "etcd-1 was restarted, but is not in its own member list"),
        (
            (OWN, TWO),
            (
                "etcd-1 was restarted, but no other voter reports whether it has a connection to"
                " it; no further member is restarted. See `etcd-cluster status`"
            ),
        ),
    ],
)
def test_rollout_stops_when_restarted_member_does_not_reconnect(
    monkeypatch: pytest.MonkeyPatch, listed: tuple[Member, ...] | None, expected: str
) -> None:
    monkeypatch.setattr("etcd_component.agent.system.systemd.journal_tail", lambda unit: "the end")
    client = FakeMembers(lists={"https://one:2380": listed} if listed else {})
    gate_run: Any = SimpleNamespace(waits=Waits(settle=0))
    with pytest.raises(Refusal) as refused:
        gate.await_reconnection(gate_run, instance(), client)  # type: ignore[arg-type]
    assert str(refused.value) == expected


def test_reconnection_needs_no_learners_or_unstarted_members() -> None:
    client = FakeMembers(
        lists={"https://one:2380": (OWN, LEARNER, UNSTARTED, member(5, started=False))}
    )
    gate_run: Any = SimpleNamespace(waits=Waits(settle=0))
    assert gate.await_reconnection(gate_run, instance(), client) == OWN  # type: ignore[arg-type]


# ---- versions and health


def survey_members(client: FakeMembers) -> Any:
    return survey.survey_members(instance(), client)  # type: ignore[arg-type]


def health_answer(name: str, text: str) -> dict[tuple[str, str], str]:
    return {(f"https://{name}:2379", "/health?exclude=NOSPACE"): text}


VERSIONS = Versions("3.6.16", "3.6.0", "3.6.0")
HEALTHY = '{"health":"true","reason":""}'


def test_survey_reports_version_and_health_of_all_members() -> None:
    client = FakeMembers(
        {"https://one:2380": (OWN, TWO, LEARNER)},
        {"https://one:2380": VERSIONS, "https://m2:2380": VERSIONS},
        {
            **health_answer("one", HEALTHY),
            **health_answer("m2", '{"health":"false","reason":"ALARM CORRUPT"}'),
        },
    )
    assert survey_members(client).members == (
        seen(OWN, address="https://one:2380", healthy=True).with_versions(VERSIONS),
        seen(TWO, address="https://m2:2380", reason="ALARM CORRUPT").with_versions(VERSIONS),
        seen(LEARNER, address="https://m3:2380", error="no answer"),
    )


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "its answer cannot be read"),
        ("[]", "its answer cannot be read"),
        ("{}", "its answer cannot be read"),
        ('{"health":true}', ""),
        ('{"health":"false"}', ""),
    ],
)
def test_member_without_positive_health_answer_is_unhealthy(text: str, reason: str) -> None:
    client = FakeMembers(
        {"https://one:2380": (OWN,)}, {"https://one:2380": VERSIONS}, health_answer("one", text)
    )
    (result,) = survey_members(client).members
    assert (result.healthy, result.reason) == (False, reason)


def test_member_without_client_urls_is_unhealthy() -> None:
    unstarted = replace(OWN, client_urls=())
    client = FakeMembers({"https://one:2380": (unstarted,)}, {"https://one:2380": VERSIONS})
    assert not survey_members(client).members[0].healthy


def test_survey_uses_first_member_list_that_is_returned(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "etcd_component.agent.runtime.instance.files.read_text",
        lambda path, default="": "etcd-2=https://m2:2380\n",
    )
    assert survey_members(FakeMembers()).error == "no member answers"
    assert [
        member.name
        for member in survey_members(FakeMembers({"https://m2:2380": (OWN, TWO)})).members
    ] == [
        "etcd-1",
        "etcd-2",
    ]
    unreadable = UnexpectedAnswer("the member list cannot be read")
    assert survey_members(
        FakeMembers({"https://one:2380": unreadable, "https://m2:2380": (OWN,)})
    ).error == ("the member list cannot be read")


def test_survey_timeout_reports_the_fault() -> None:
    client: Any = FakeMembers({"https://one:2380": (OWN,)})
    _, fault = survey.await_survey(instance(), client, 0)
    assert fault == Code("voter-version-unknown", name="etcd-1", address="https://one:2380")


def test_versions_of_other_voters_are_queried() -> None:
    client: Any = FakeMembers(running={"https://m2:2380": VERSIONS})
    versions = survey.query_voter_versions(
        client, (OWN, TWO, LEARNER, member(5)), ["https://one:2380"]
    )
    assert versions == [
        seen(TWO, address="https://m2:2380").with_versions(VERSIONS),
        seen(member(5), address="https://m5:2380", error="no answer"),
    ]
    assert [voter.version for voter in versions] == ["3.6.16", ""]


def test_clock_is_unknown_from_an_answer_without_a_date(etcd, monkeypatch):
    monkeypatch.setattr(Connection, "get_with_header", lambda *_: ({}, ""))
    with pytest.raises(UnexpectedAnswer, match="without a date"):
        clock_of(EtcdClient(etcd.paths.pki), member(2))
