"""Restoring from a surviving member after a loss of the quorum."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.decide.node_state import Replaced, Seen
from etcd_component.agent.etcd import election, wal
from etcd_component.agent.member.process import readiness, shutdown
from etcd_component.agent.restore import survivor
from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import systemd
from etcd_component.etcd_api.members import Member, Membership
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members.divergence import DataHistory
from tests.unit.agent.fake_machine import Machine, machine
from tests.unit.agent.wal_files import metadata

if TYPE_CHECKING:
    from pathlib import Path

__all__ = ["machine"]

OWN, OTHER = "https://10.0.0.1:2380", "https://10.0.0.2:2380"


class Members:
    """The revisions of the members that answer, by peer URL."""

    def __init__(self, **revisions: int) -> None:
        self.revisions = {
            {"own": OWN, "other": OTHER}[name]: revision for name, revision in revisions.items()
        }
        self.starts = True

    def members_or_none(self, url: str) -> tuple[Member, ...] | None:
        return () if url in self.revisions else None

    def history(self, url: str, seconds: float) -> DataHistory:
        return DataHistory(revision=self.revisions.get(url))

    def has_leader(self, _: str) -> bool:
        return False

    def start(self, _: Instance) -> None:
        if self.starts:
            self.revisions[OWN] = 5


@pytest.fixture
def instance(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> Instance:
    machine.configure()
    machine.have_data()
    machine.write(machine.paths.known_peers, f"etcd-2={OTHER}")
    result = Instance.load(machine.paths)
    (result.data / "member" / "snap").mkdir(exist_ok=True)
    (result.data / "member" / "snap" / "db").write_text("data")
    assert result.peer_url == OWN
    monkeypatch.setattr(shutdown, "begin", lambda *_: None)
    monkeypatch.setattr(systemd, "stop", lambda _: None)
    monkeypatch.setattr(survivor, "_START_SECONDS", 0.01)
    return result


def copy(instance: Instance, members: Members, work: Path, patch: pytest.MonkeyPatch) -> str:
    patch.setattr(survivor, "EtcdClient", lambda *_: members)
    patch.setattr(readiness, "start", members.start)
    return survivor.copy(instance, work).file.read_text()


@pytest.mark.parametrize("members", [Members(own=7), Members(own=7, other=7), Members(other=4)])
def test_data_of_the_newest_survivor_is_copied(
    instance: Instance, members: Members, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert copy(instance, members, tmp_path, monkeypatch) == "data"


@pytest.mark.parametrize("members", [Members(own=7, other=8), Members(other=8)])
def test_refusal_names_the_survivor_with_newer_data(
    instance: Instance, members: Members, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If an earlier run stopped this member, it is started to compare the revisions."""
    with pytest.raises(Refusal, match=r"newer data than etcd-1 .* Restore from: etcd-2"):
        copy(instance, members, tmp_path, monkeypatch)


def test_data_is_not_copied_if_revisions_cannot_be_compared(
    instance: Instance, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    members = Members(other=8)
    members.starts = False
    with pytest.raises(Refusal, match="etcd on etcd-1 does not start"):
        copy(instance, members, tmp_path, monkeypatch)
    assert copy(instance, Members(), tmp_path, monkeypatch) == "data"


@pytest.mark.parametrize("others", [{}, {"other": 7}])
def test_a_peer_that_was_not_compared_is_named(instance, tmp_path, monkeypatch, capsys, others):
    copy(instance, Members(own=7, **others), tmp_path, monkeypatch)
    assert ("etcd-2 did not answer" in capsys.readouterr().out) == (not others)


def electing(answering, *, voters=3, learners=0):
    """Members of which the first `answering` run. They have a leader from the tenth question on."""
    listed = tuple(
        Member(seq, f"etcd-{seq}", (f"https://10.0.0.{seq}:2380",), (), is_learner=seq <= learners)
        for seq in range(1, voters + learners + 1)
    )
    running = {member.peer_url for member in listed[:answering]}
    members, answers = Members(own=7), iter([False] * 9)
    members.members_or_none = lambda url: listed if url in running else None
    members.has_leader = lambda _: next(answers, True)
    return members


def test_a_cluster_that_is_electing_a_leader_is_not_restored(instance, tmp_path, monkeypatch):
    monkeypatch.setattr("time.sleep", lambda _: None)
    with pytest.raises(Refusal, match="the cluster has a leader"):
        copy(instance, electing(2), tmp_path, monkeypatch)


@pytest.mark.parametrize("members", [electing(1), electing(2, voters=5), electing(2, learners=1)])
def test_no_election_is_awaited_without_a_quorum(instance, members, tmp_path, monkeypatch):
    assert copy(instance, members, tmp_path, monkeypatch) == "data"


@pytest.mark.parametrize("learner", [1, 2], ids=["the survivor", "another member"])
@pytest.mark.parametrize("voter_has_leader", [False, True])
def test_only_voters_tell_whether_there_is_a_leader(
    instance, tmp_path, monkeypatch, learner, voter_has_leader
):
    """A learner keeps reporting its dead leader."""
    hosts = {seq: f"https://10.0.0.{seq}" for seq in (1, 2, 3, 4)}
    listed = tuple(
        Member(seq, f"etcd-{seq}", (f"{host}:2380",), (f"{host}:2379",), seq == learner)
        for seq, host in hosts.items()
    )
    members = Members(own=7, other=7)
    members.members_or_none = lambda url: listed if url in {OWN, OTHER} else None
    members.has_leader = lambda url: voter_has_leader or url.startswith(hosts[learner])
    if voter_has_leader:
        with pytest.raises(Refusal, match="the cluster has a leader"):
            copy(instance, members, tmp_path, monkeypatch)
    else:
        assert copy(instance, members, tmp_path, monkeypatch) == "data"


def test_a_quorum_that_elects_no_leader_is_no_objection(instance, tmp_path, monkeypatch):
    monkeypatch.setattr(election, "_SECONDS", 0.01)
    assert copy(instance, electing(3), tmp_path, monkeypatch) == "data"


def test_a_leader_is_no_objection_if_the_member_missed_a_restore(instance, tmp_path, monkeypatch):
    """The restored cluster is lost, and the former one has come back with its quorum."""
    members = Members(own=7, other=8)
    members.has_leader = lambda _: True
    with pytest.raises(Refusal, match="the cluster has a leader"):
        copy(instance, members, tmp_path, monkeypatch)
    assert survivor.copy(instance, tmp_path, missed_restore=True).file.read_text() == "data"


def test_a_fenced_member_is_compared_with_its_own_cluster_only(instance, tmp_path, monkeypatch):
    (instance.data / "member/wal/0.wal").write_bytes(metadata(cluster=1))
    markers.note_replaced(instance.paths, Replaced(1, 1, "etcd-2"))
    members = Members(other=6 * 10**12)
    members.starts = False
    members.membership = lambda *_: Membership(2, ())
    assert copy(instance, members, tmp_path, monkeypatch) == "data"
    members.membership = lambda *_: Membership(1, ())
    with pytest.raises(Refusal, match="restore from: etcd-2"):
        copy(instance, members, tmp_path, monkeypatch)


def test_a_member_with_a_leader_is_not_compared_with_its_peers(instance, tmp_path, monkeypatch):
    (instance.data / "member/wal/0.wal").write_bytes(metadata(cluster=1))
    markers.note_replaced(instance.paths, Replaced(1, 1, "etcd-2"))
    members = Members(own=7, other=8)
    members.has_leader, members.membership = lambda _: True, lambda *_: Membership(1, ())
    assert copy(instance, members, tmp_path, monkeypatch) == "data"


@pytest.mark.parametrize("answers", [True, False])
def test_a_removed_member_is_not_said_to_have_newer_data(
    instance, machine, tmp_path, monkeypatch, capsys, answers
):
    """etcd-2 is listed at a former address, and etcd-3 was removed since this member's start."""
    machine.write(instance.paths.known_peers, f"etcd-2={OTHER}\netcd-3=https://10.0.0.3:2380")
    listed = (Member(1, "etcd-1", (OWN,), ()), Member(2, "etcd-2", ("https://former:2380",), ()))
    members = Members()
    members.starts = False
    if answers:
        members.members_or_none = lambda url: listed if url == OWN else None
    else:
        cluster = wal.cluster_id(instance.data)
        seen = [Seen(cluster, 2, "etcd-2", OTHER, "")]
        markers.note_members_seen(instance.paths, seen)
    copy(instance, members, tmp_path, monkeypatch)
    assert "warning: etcd-2 did not answer" in capsys.readouterr().out
