"""What a member is asked before a request that blocks its writes."""

import base64
import contextlib
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.agent.defrag import job
from etcd_component.agent.defrag.record import DefragRecord
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.errors import ApiError, ConnectionLost, ConnectionRefused
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_etcd import instance, member
from tests.unit.helpers.etcd.observed import answering

MEMBERS = [member(1), member(2), replace(member(3), is_learner=True), member(4)]
OWN, OTHER = (each.client_url for each in MEMBERS[:2])


class Recorded(job.DefragJob):
    def __init__(self, version="3.6.16"):
        self.client = SimpleNamespace(versions=lambda _: SimpleNamespace(server=version))
        self.own, self.members, self.requests, self.instance = MEMBERS[0], MEMBERS, [], instance()
        self.session, self.count = SimpleNamespace(call=self.call), lambda _key: 0
        self._require_no_other_work = self._require_space = Mock()

    def call(self, method, body, url, _seconds=10):
        if method == "kv/range":
            return {"count": str(self.count(base64.b64decode(body["key"]).decode()))}
        return self.requests.append((method, url))

    def observe_own(self):
        return answering("etcd-1", 1, size=1 << 30, revision=20, compacted=10)

    def _run(self, _before, *, needs_restart):
        self.requests.append(("restart" if needs_restart else "maintenance/defragment", OWN))


@pytest.mark.parametrize(("revision", "loaded"), [(20, {OWN, OTHER}), (10, set()), (0, set())])
def test_voters_that_answer_read_their_databases_before_they_block(monkeypatch, revision, loaded):
    monkeypatch.setattr(job, "Waiting", Mock(return_value=Mock(down={4})))
    run = Recorded()
    run.defragment(revision, 1)
    assert set(run.requests[:-3]) == {("maintenance/hash", url) for url in loaded}
    assert run.requests[-3:] == [
        ("kv/compaction", OWN),
        ("maintenance/hash", OWN),
        ("maintenance/defragment", OWN),
    ]


@pytest.mark.parametrize("error", [ConnectionRefused, ConnectionLost])
def test_a_voter_that_restarts_just_after_the_gate_is_awaited(monkeypatch, error):
    def call(method, body, url, _seconds=10):
        if url == OTHER:
            raise error("it restarts")
        return run.call(method, body, url)

    run = Recorded()
    run.session.call = call
    waiting = Mock(down={4}, await_gate=lambda _: run.requests.append("gate"))
    monkeypatch.setattr(job, "Waiting", Mock(return_value=waiting))
    run.defragment(20, 1)
    assert run.requests[:4] == ["gate", ("maintenance/hash", OWN), "gate", ("kv/compaction", OWN)]


@pytest.mark.parametrize(
    ("version", "size", "restarts"), [("3.6.4", 4, True), ("3.6.5", 4, False), ("3.6.4", 1, False)]
)
def test_a_voter_restarts_where_a_snapshot_could_corrupt_it(monkeypatch, version, size, restarts):
    monkeypatch.setattr(job, "Waiting", Mock(return_value=Mock(down=set())))
    run = Recorded(version)
    run.members = MEMBERS[:size]
    run.defragment(0, 1)
    assert (run.requests[-1] == ("restart", OWN)) == restarts


@pytest.mark.parametrize(
    ("size", "is_settled", "restarts"), [(4, True, True), (4, False, False), (1, True, False)]
)
def test_a_preferred_restart_needs_other_voters_and_unchanged_files(
    monkeypatch, size, is_settled, restarts
):
    monkeypatch.setattr(job, "Waiting", Mock())
    monkeypatch.setattr(job.at_start, "changes_nothing_else", lambda *_: is_settled)
    run = Recorded()
    run.members = MEMBERS[:size]
    run.defragment(0, 1, by_restart=True)
    assert run.requests[-1][0] == ("restart" if restarts else "maintenance/defragment")


@pytest.mark.parametrize("error", [None, Refusal("the answer was lost")])
@pytest.mark.parametrize("needs_restart", [False, True])
def test_the_rename_of_the_database_is_flushed(monkeypatch, needs_restart, error):
    run, steps = Recorded(), Mock()
    steps.defragment.side_effect = error
    run.record, run._request, run.client, run.session = (
        DefragRecord(),
        steps.defragment,
        Mock(),
        Mock(waits=Waits()),
    )
    monkeypatch.setattr(job.at_start, "restart", steps.defragment)
    monkeypatch.setattr(job.files, "synchronize", steps.flush)
    monkeypatch.setattr(job.leader_zone, "take_back", Mock())
    monkeypatch.setattr(DefragRecord, "save", Mock())
    with contextlib.suppress(Refusal):
        job.DefragJob._run(run, run.observe_own(), needs_restart=needs_restart)
    assert [call[0] for call in steps.mock_calls] == ["defragment", "flush"]
    steps.flush.assert_called_with(run.instance.real / "member/snap")


@pytest.mark.parametrize(
    ("count", "restarts"),
    [
        (["/registry/namespaces/kube-system"].count, True),
        (["compact_rev_key"].count, True),
        (["/registry/app"].count, False),
        (Mock(side_effect=ApiError("timed out")), False),
    ],
)
def test_an_undeclared_kubernetes_is_known_by_its_keys(monkeypatch, count, restarts):
    monkeypatch.setattr(job, "Waiting", Mock())
    monkeypatch.setattr(job.at_start, "changes_nothing_else", lambda *_: True)
    run = Recorded()
    run.count = count
    run.defragment(0, 1)
    assert run.requests[-1][0] == ("restart" if restarts else "maintenance/defragment")


def test_a_member_that_could_not_start_again_is_not_restarted(monkeypatch, doomed):
    monkeypatch.setattr(job, "Waiting", Mock())
    monkeypatch.setattr(job.at_start, "changes_nothing_else", lambda *_: True)
    monkeypatch.setattr(job.next_start, "find_obstacles", doomed)
    run = Recorded()
    run.defragment(0, 1, by_restart=True)
    assert run.requests[-1][0] == "maintenance/defragment"
    monkeypatch.setattr(job, "defragments_unsafely", lambda _: True)
    with pytest.raises(Refusal, match="its WAL is gone"):
        run.defragment(0, 1)
    assert "restart" not in [request[0] for request in run.requests]
