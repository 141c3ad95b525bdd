"""What a member is asked before a request that blocks its writes."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.agent.decide.defrag import Activity
from etcd_component.agent.defrag import job
from tests.unit.agent.fake_etcd import member

MEMBERS = [member(1), member(2), replace(member(3), is_learner=True), member(4)]
OWN, OTHER = (each.client_url for each in MEMBERS[:2])


class Recorded(job.Job):
    def __init__(self, version="3.6.16"):
        self.client = SimpleNamespace(versions=lambda _: SimpleNamespace(server=version))
        self.own, self.members, self.requests, self.instance = MEMBERS[0], MEMBERS, [], None
        self.session = SimpleNamespace(
            call=lambda method, _body, url, _seconds: self.requests.append((method, url))
        )
        self._require_no_other_work = self._require_space = Mock()

    def look(self):
        return Activity("etcd-1", 1, size=1 << 30, revision=20, compacted=10)

    def _run(self, _before, *, needs_restart):
        self.requests.append(("restart" if needs_restart else "maintenance/defragment", OWN))


@pytest.mark.parametrize(("revision", "loaded"), [(20, {OWN, OTHER}), (10, set()), (0, set())])
def test_voters_that_answer_read_their_databases_before_they_block(monkeypatch, revision, loaded):
    monkeypatch.setattr(job, "Turn", Mock(return_value=Mock(down={4})))
    run = Recorded()
    run.defragment(revision, 1)
    assert set(run.requests[:-3]) == {("maintenance/hash", url) for url in loaded}
    assert run.requests[-3:] == [
        ("kv/compaction", OWN),
        ("maintenance/hash", OWN),
        ("maintenance/defragment", OWN),
    ]


@pytest.mark.parametrize(
    ("version", "size", "restarts"), [("3.6.4", 4, True), ("3.6.5", 4, False), ("3.6.4", 1, False)]
)
def test_a_voter_restarts_where_a_snapshot_could_corrupt_it(monkeypatch, version, size, restarts):
    monkeypatch.setattr(job, "Turn", Mock(return_value=Mock(down=set())))
    run = Recorded(version)
    run.members = MEMBERS[:size]
    run.defragment(0, 1)
    assert (run.requests[-1] == ("restart", OWN)) == restarts
