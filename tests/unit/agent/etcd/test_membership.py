"""Membership changes: which errors of etcd are retried, and what is reported."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.etcd import membership
from etcd_component.etcd_api.errors import (
    AnswerTimeout,
    ApiError,
    EtcdError,
    LearnerBusy,
    NotFound,
    Passing,
    UnhealthyCluster,
)
from etcd_component.shared.io.output import Refusal, current_activity, doing
from tests.unit.agent.fake_etcd import Answer, Call, FakeClient, instance, member, session

if TYPE_CHECKING:
    from collections.abc import Callable

MEMBERS = {
    "members": [
        {
            "ID": str(number),
            "name": f"etcd-{number}",
            "peerURLs": [f"https://m{number}:2380"],
            "clientURLs": [f"https://m{number}:2379"],
            "isLearner": number == 4,
        }
        for number in (1, 2, 3, 4)
    ]
}
UNHEALTHY = UnhealthyCluster("etcdserver: unhealthy cluster")


@pytest.fixture(autouse=True)
def short_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(membership, "_PAUSE", 0.001)


def failing(*errors: ApiError) -> Callable[[Call], Answer]:
    """Raise these errors one after another for membership changes; all other calls succeed."""
    remaining = list(errors)

    def answer(call: Call) -> Answer:
        if call.method == "auth/authenticate":
            return {"token": "t"}
        if call.method == "cluster/member/list":
            return MEMBERS
        if remaining:
            raise remaining.pop(0)
        return {}

    return answer


def always_failing(error: ApiError) -> Callable[[Call], Answer]:
    return failing(*[error] * 100000)


def test_membership_change_is_a_single_call() -> None:
    client = FakeClient(failing())
    membership.change(session(client), instance(), 9, "promote", {"ID": "1"})
    (call,) = client.calls
    assert (call.method, call.body) == ("cluster/member/promote", {"ID": "1"})


@pytest.mark.parametrize("error", [UNHEALTHY, LearnerBusy("in sync with leader")])
def test_reason_for_waiting_is_reported_once(
    error: ApiError, capsys: pytest.CaptureFixture[str]
) -> None:
    client = FakeClient(failing(error, error, error))
    membership.change(session(client, distrust=9), instance(), 9, "promote", {})
    assert capsys.readouterr().out == f"etcd-1: waiting; etcd reports: {error} ...\n"
    # All retries go to the same member, so there is no new login.
    assert client.methods == ["cluster/member/promote"] * 4


@pytest.mark.parametrize("error", [Passing("leader changed"), AnswerTimeout("no answer in time")])
def test_membership_change_logs_in_again_after_connection_error(error: ApiError) -> None:
    client = FakeClient(failing(error))
    root = session(client, login=1)
    root.choose(["https://one:2379"])
    doing("being added")
    membership.change(root, instance(), 9, "add", {})
    assert client.methods[1:] == ["cluster/member/add", "auth/authenticate", "cluster/member/add"]
    assert current_activity() == "being added"


@pytest.mark.parametrize(
    ("method", "timeouts"),
    [("remove", [1, 2, 4, 8, 10]), ("add", [10] * 5)],
)
def test_removal_that_raft_dropped_is_repeated_soon(method: str, timeouts: list[int]) -> None:
    client = FakeClient(failing(*[AnswerTimeout("no answer in time")] * 4))
    root = session(client, login=1)
    root.choose(["https://one:2379"])
    membership.change(root, instance(), 60, method, {})
    assert [call.seconds for call in client.calls if call.method.endswith(method)] == timeouts


@pytest.mark.parametrize("error", [EtcdError("no"), NotFound("member not found")])
def test_permanent_errors_are_raised_without_retry(error: EtcdError) -> None:
    client = FakeClient(failing(error, error))
    with pytest.raises(type(error)):
        membership.change(session(client), instance(), 9, "remove", {})
    assert len(client.calls) == 1


def test_member_add_is_retried_after_member_not_found(
    capsys: pytest.CaptureFixture[str],
) -> None:
    error = NotFound("etcdserver: member not found")
    client = FakeClient(failing(error, error))
    membership.change(session(client), instance(), 9, "add", {})
    assert client.methods == ["cluster/member/add"] * 3
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize("error", [UNHEALTHY, LearnerBusy("in sync with leader")])
def test_last_error_is_raised_when_retries_time_out(error: ApiError) -> None:
    client = FakeClient(always_failing(error))
    with pytest.raises(type(error)):
        membership.change(session(client, distrust=9), instance(), 0.2, "promote", {})
    assert len(client.calls) > 3


def test_unhealthy_cluster_error_names_unreachable_voters() -> None:
    absent = ("https://m3:2380", "https://m4:2380")
    client = FakeClient(always_failing(UNHEALTHY), absent)
    with pytest.raises(Refusal) as refused:
        membership.change(session(client, distrust=0.2), instance(), 9, "add", {})
    assert "These voters do not answer: etcd-3 at https://m3:2380. Start" in str(refused.value)
    assert "etcdserver: unhealthy cluster" in str(refused.value)
    assert client.methods.count("cluster/member/add") > 3


def test_membership_change_keeps_retrying_while_all_voters_answer() -> None:
    client = FakeClient(failing(*[UNHEALTHY] * 5), absent=("https://m4:2380",))
    membership.change(session(client, distrust=0), instance(), 9, "add", {})
    assert client.methods.count("cluster/member/add") == 6


def test_member_remove_succeeds_if_its_answer_was_lost() -> None:
    client = FakeClient(failing(AnswerTimeout("lost"), NotFound("member not found")))
    root = session(client, login=1)
    root.choose(["https://one:2379"])
    membership.remove(root, instance(), member(7), 9)
    removals = [call for call in client.calls if call.method == "cluster/member/remove"]
    assert [call.body for call in removals] == [{"ID": "7"}] * 2


@pytest.mark.parametrize(("seconds", "default"), [(0, 9), (9, 0)])
def test_member_remove_uses_default_timeout_unless_one_is_passed(
    seconds: float, default: float
) -> None:
    client = FakeClient(failing(UNHEALTHY))
    membership.remove(session(client, remove=default, distrust=9), instance(), member(7), seconds)
    assert len(client.calls) == 2


def test_no_change_is_requested_again_after_its_time():
    client = FakeClient(failing(UNHEALTHY))
    with pytest.raises(UnhealthyCluster):
        membership.change(session(client, distrust=9), instance(), 0, "promote", {})
