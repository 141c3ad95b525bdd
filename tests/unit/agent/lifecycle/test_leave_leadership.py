"""A leader hands over before it leaves."""

import pytest

from etcd_component.agent.lifecycle import leave
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.errors import EtcdError
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_etcd import FakeClient, instance, member, session

TRANSFER = "maintenance/transfer-leadership"


def transfer_leadership(monkeypatch, *, leader, failures, seconds):
    """The calls with which member 1 hands over, if the first `failures` transfers fail."""

    def answer(call):
        if call.method == TRANSFER and client.methods.count(TRANSFER) <= failures:
            raise EtcdError("no")
        header = {"member_id": 2, "cluster_id": 9}
        return {"token": "token", "header": header, "leader": leader, "raftAppliedIndex": 1}

    monkeypatch.setattr(systemd, "is_active", lambda _: True)
    client = FakeClient(answer)
    root = session(client, leave=seconds)
    root.choose(["https://m2:2379"])
    leave._transfer_leadership(root, instance(), member(1))
    return client


def test_a_follower_transfers_nothing(monkeypatch):
    assert TRANSFER not in transfer_leadership(monkeypatch, leader=2, failures=0, seconds=0).methods


def test_a_failed_transfer_is_repeated_after_a_new_login(monkeypatch):
    client = transfer_leadership(monkeypatch, leader=1, failures=1, seconds=60)
    assert client.methods[-3:] == ["auth/authenticate", "maintenance/status", TRANSFER]
    assert (client.calls[-1].url, client.calls[-1].body) == ("https://m1:2379", {"targetID": "2"})


def test_a_leader_that_cannot_transfer_leadership_stays(monkeypatch):
    text = r"^etcd-1 is the leader and could not hand over: no\. Nothing was removed$"
    with pytest.raises(Refusal, match=text):
        transfer_leadership(monkeypatch, leader=1, failures=9, seconds=0)
