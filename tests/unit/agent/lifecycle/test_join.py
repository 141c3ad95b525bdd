"""An instance is added as a learner only when the cluster has room for one."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from etcd_component.agent.etcd import membership
from etcd_component.agent.lifecycle import join
from etcd_component.agent.system.output import Refusal
from etcd_component.etcd_api.errors import AlreadyExists, ApiError, LearnerBusy
from tests.unit.agent.fake_etcd import Answer, Call, FakeClient, instance, session


def add(client: FakeClient, seconds: float) -> None:
    run: Any = SimpleNamespace(options=SimpleNamespace(peers=""))
    join._add_learner(run, instance(), session(client, add=seconds))


@pytest.fixture(autouse=True)
def short_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (join, membership):
        monkeypatch.setattr(module, "_PAUSE", 0.001)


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
    client = joining([0, 1, 1, 0, 1, 0], LearnerBusy("too many learner members in cluster"))
    add(client, 60)
    *before, last = client.methods
    assert last == "cluster/member/add"
    assert before.count("cluster/member/add") == 1
    assert before.count("cluster/member/list") == 6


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
