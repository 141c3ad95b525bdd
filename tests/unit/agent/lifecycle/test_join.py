"""An instance is added as a learner only when the cluster has room for one."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from etcd_component.agent.etcd import membership
from etcd_component.agent.lifecycle import add_member
from etcd_component.agent.system.output import Refusal
from etcd_component.etcd_api.errors import AlreadyExists, AnswerTimeout, ApiError, LearnerBusy
from tests.unit.agent.fake_etcd import Answer, Call, FakeClient, instance, session


def add(client: FakeClient, seconds: float, peers: str = "") -> None:
    run: Any = SimpleNamespace(options=SimpleNamespace(peers=peers))
    add_member._add_learner(run, instance(), session(client, add=seconds))


@pytest.fixture(autouse=True)
def clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each pause takes a quarter of a second, and nothing else takes time."""
    pauses: list[float] = []
    time = SimpleNamespace(monotonic=lambda: len(pauses) / 4, sleep=pauses.append)
    for module in (add_member, membership):
        monkeypatch.setattr(module, "time", time)


def listed(number: int, *, learner: bool = False) -> Answer:
    name, url = f"etcd-{number}", f"https://m{number}:2380"
    return {"ID": str(number), "name": name, "peerURLs": [url], "isLearner": learner}


def joining(learner_lists: list[int], *errors: ApiError) -> FakeClient:
    """etcd with these numbers of learners in turn; an `add` fails with these errors first."""
    remaining = list(errors)

    def answer(call: Call) -> Answer:
        if call.method == "cluster/member/list":
            count = learner_lists.pop(0) if len(learner_lists) > 1 else learner_lists[0]
            return {"members": [listed(9), *(listed(n, learner=True) for n in range(count))]}
        if remaining:
            raise remaining.pop(0)
        return {}

    return FakeClient(answer)


def test_an_instance_waits_for_its_turn_before_each_request() -> None:
    client = joining([1, 1, 0, 1, 0], LearnerBusy("too many learner members in cluster"))
    add(client, 60)
    *before, last = client.methods
    assert last == "cluster/member/add"
    assert before.count("cluster/member/add") == 1
    assert before.count("cluster/member/list") == 5


@pytest.mark.parametrize(
    ("peers", "learners", "checks"),
    [
        # A member, and an instance whose URL comes later.
        ("a=https://m9:2380,b=https://two:2380", [0], 1),
        ("a=https://m7:2380", [0], 5),
        ("a=https://m7:2380,b=https://m8:2380", [0], 9),
        # Those that wait for the same learner must not all ask when it is promoted.
        ("a=https://m7:2380", [1] * 20 + [0], 25),
    ],
)
def test_each_instance_that_is_ahead_has_a_second_to_take_the_room(
    peers: str, learners: list[int], checks: int
) -> None:
    client = joining(learners)
    add(client, 60, peers)
    assert client.methods == [*["cluster/member/list"] * checks, "cluster/member/add"]


def test_an_instance_does_not_wait_for_itself_after_a_lost_answer() -> None:
    members = [listed(9)]

    def answer(call: Call) -> Answer:
        if call.method == "cluster/member/add":
            members.append({"ID": "1", **call.body})
            raise AnswerTimeout("no answer in time")
        return {"members": members, "token": "token"}

    client = FakeClient(answer)
    root = session(client)
    root.choose(["https://m9:2379"])
    run: Any = SimpleNamespace(options=SimpleNamespace(peers=""))
    add_member._add_learner(run, instance(), root)
    assert client.methods.count("cluster/member/add") == 1


def test_no_learner_is_requested_that_etcd_would_reject() -> None:
    """etcd stores a request before it rejects it."""
    client = joining([1])
    with pytest.raises(Refusal, match="etcd-1 cannot join until etcd-0 is a voter"):
        add(client, 0.01)
    assert "cluster/member/add" not in client.methods


def test_a_learner_whose_answer_was_lost_counts_as_added() -> None:
    client = joining([0], AlreadyExists("etcdserver: Peer URLs already exists"))
    add(client, 60)
    assert client.methods.count("cluster/member/add") == 1
