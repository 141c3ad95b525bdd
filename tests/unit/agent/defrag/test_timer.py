"""A run of the timer beside backups, absent voters and errors of the machine."""

import json
from types import SimpleNamespace

import pytest

from etcd_component.agent.defrag import by_rule, on_request
from etcd_component.agent.defrag.job import DefragJob
from etcd_component.agent.defrag.record import DefragRecord
from etcd_component.agent.runtime.frame import TimeLimit
from etcd_component.agent.system import locking, systemd
from etcd_component.agent.system.waits import Waits
from etcd_component.model import Defrag
from etcd_component.render import defrag
from etcd_component.shared.io.output import Refusal, refuse
from etcd_component.shared.observation.member import ObservedMember
from tests.unit.agent.fake_etcd import member
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.etcd.observed import answering

__all__ = ["machine"]

GIB = 1024**3
FRAGMENTED = answering("etcd-1", 1, size=GIB, in_use=1, quota=8 * GIB)
DOWN = ObservedMember("etcd-2", 2, error="refused")


class FakeJob(DefragJob):
    """The first of three voters. `others` is what the second one shows, look by look."""

    def __init__(self, paths, waits):
        self.instance = SimpleNamespace(name="etcd-1", paths=paths)
        self.session = SimpleNamespace(waits=waits)
        self.client = SimpleNamespace(text=lambda *_: "")
        self.own, self.members = member(1), [member(1), member(2), member(3)]
        self.seen, self.others, self.steps = FRAGMENTED, [answering("etcd-2", 2)], []

    def observe_own(self):
        return self.seen

    def observe_all(self):
        return [self.seen, self.others.pop(0) if self.others[1:] else self.others[0]]

    def log_in(self):
        self.steps.append("login")

    def defragment(self, *_, by_restart):
        self.steps.append("restart" if by_restart else "defragment")


@pytest.fixture
def node(machine, monkeypatch):
    """`busy` says for how many seconds another run still holds a lock."""
    paths, waits = machine.paths, Waits()
    machine.configure()
    machine.write(paths.defrag_settings, defrag.settings(Defrag(), "secret"))
    job, busy, held = FakeJob(paths, waits), {}, []

    def hold(_directory, name, _program, seconds):
        assert seconds <= 1 or not held, "it keeps other runs waiting while it waits itself"
        if busy.get(name, 0) > seconds:
            refuse("held")
        held.append(name)

    def create(_instance, _session, record):
        job.record = record
        return job

    def tick():
        held.clear()
        program = SimpleNamespace(directory=machine.root, name="etcd-node")
        by_rule.run(SimpleNamespace(paths=paths, waits=waits, program=program))

    monkeypatch.setattr(locking, "hold", hold)
    monkeypatch.setattr(systemd, "is_active", lambda _: True)
    monkeypatch.setattr(by_rule, "DefragJob", create)
    monkeypatch.setattr(by_rule, "EtcdClient", lambda _: None)
    monkeypatch.setattr(
        by_rule, "_observe_update", lambda _: by_rule.decide.Update(999, 999, False, False)
    )
    return SimpleNamespace(job=job, busy=busy, tick=tick, record=lambda: DefragRecord.load(paths))


@pytest.mark.parametrize("voters", [1, 2])
def test_it_stops_the_quorum_only_near_the_quota(node, voters):
    del node.job.members[voters:]
    node.tick()
    assert node.job.steps == []
    node.job.seen = answering("etcd-1", 1, size=7 * GIB, in_use=1, quota=8 * GIB)
    node.tick()
    assert node.job.steps == ["login", "defragment"]


def test_a_backup_that_fails_again_every_minute_does_not_starve_it(node):
    node.busy["backup-etcd"] = 40
    node.tick()
    assert node.job.steps == ["login", "defragment"]


def test_a_long_backup_postpones_it_and_is_named_only_if_work_is_due(node):
    node.busy["backup-etcd"] = 3600
    node.tick()
    assert (node.job.steps, node.record().failures) == ([], 1)
    assert "during a backup" in node.record().error
    node.job.seen = answering("etcd-1", 1, size=1, quota=GIB)
    node.tick()
    assert (node.record().failures, bool(node.record().checked)) == (0, True)


def test_a_step_of_an_update_postpones_it(node):
    node.busy["etcd"] = 5
    node.tick()
    assert (node.job.steps, node.record()) == ([], DefragRecord())


def test_it_does_not_wait_at_the_gate_for_a_voter_that_is_down(node):
    node.job.others, node.job.session.waits = [DOWN], Waits(gate=0)
    with pytest.raises(Refusal, match=r"etcd-2 does not answer.*start the members"):
        node.tick()
    assert (node.job.steps, node.record().failures) == ([], 1)


@pytest.mark.parametrize("error", [PermissionError(13, "denied"), TimeLimit(), KeyError()])
def test_any_error_counts_as_a_failure(node, error):
    def fail(*_, **__):
        raise error

    node.job.defragment = fail
    for count in (1, 2):
        with pytest.raises(type(error)):
            node.tick()
        assert node.record().failures == count
    assert "journalctl -u etcd_defrag" in node.record().error


def test_the_survey_of_the_command_outlasts_an_election(node, monkeypatch, capsys):
    node.job.others.insert(0, answering("etcd-2", 2, has_leader=False))
    monkeypatch.setattr(on_request, "_job", lambda _: node.job)
    on_request.space(None)
    assert all(each["has_leader"] for each in json.loads(capsys.readouterr().out)["space"])


@pytest.mark.parametrize(("kind", "way"), [("kubernetes", "restart"), ("patroni", "defragment")])
def test_it_restarts_the_member_for_kubernetes(node, machine, kind, way):
    machine.write(machine.paths.defrag_settings, defrag.settings(Defrag(), "secret", [kind]))
    node.tick()
    assert node.job.steps == ["login", way]
