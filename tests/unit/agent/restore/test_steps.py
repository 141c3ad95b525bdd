"""The steps of a restore: unprepared, repeated and interrupted."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.decide import joining
from etcd_component.agent.decide.node_state import Prepared
from etcd_component.agent.decide.peer_reports import (
    FORMED,
    NOT_RUNNING,
    UNREACHABLE,
    PeerReport,
    PeerReports,
    PeerState,
)
from etcd_component.agent.lifecycle import add_member, join, resume
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.process import shutdown
from etcd_component.agent.restore import steps
from etcd_component.agent.runtime import markers, node_state, restore_progress
from etcd_component.agent.runtime.frame import Run
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import JoinOptions, RestoreOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.members import Member
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members.peer import Peer
from etcd_component.shared.operations.operations import Operation
from tests.unit.agent.fake_machine import Machine, machine
from tests.unit.helpers.codes import refuses

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

__all__ = ["machine"]


@pytest.fixture(autouse=True)
def member(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> None:
    machine.configure()
    machine.have_data()
    monkeypatch.setattr(shutdown, "begin", lambda *_: None)
    monkeypatch.setattr(data_directory, "set_aside", lambda *_: "another directory")


def run(step: str, number: int = 1, restored: int = 0, peers: str = "") -> Run:
    options = RestoreOptions(number=number, restored=restored, peers=peers)
    return Run(NODE, step, NODE.commands[step], options, Waits())


def test_switch_requires_prepared_data(machine: Machine) -> None:
    with pytest.raises(Refusal, match="nothing is prepared for restore 2"):
        steps.switch(run("restore-switch", 2))
    markers.note_prepared_restore(machine.paths, Prepared(1, "a backup", 7, 0))
    with refuses("restore-not-prepared", number=2):
        steps.switch(run("restore-switch", 2))
    assert machine.systemctl_calls == []


@pytest.mark.parametrize("step", [steps.stop, steps.switch, steps.reset])
def test_steps_of_a_finished_restore_do_nothing(
    machine: Machine, step: Callable[[Run], None]
) -> None:
    markers.note_restore_done(machine.paths, 1)
    step(run("restore-stop"))
    assert machine.systemctl_calls == []


def test_replaced_member_deletes_identity_and_known_peers(machine: Machine) -> None:
    machine.write(machine.paths.identity, "1 2")
    machine.write(machine.paths.known_peers, "etcd-2=https://10.0.0.2:2380")
    steps.reset(run("restore-reset"))
    assert not machine.paths.identity.exists()
    assert not machine.paths.known_peers.exists()
    assert node_state.read(machine.paths).is_past_restore(1)


def test_abandoned_switch_restores_the_former_data(
    machine: Machine,
) -> None:
    instance = Instance.load(machine.paths)
    member, former = (
        instance.real / "member",
        instance.real / "member.before-restore-1-20260101-000000",
    )
    (member / "of").write_text("the backup")
    former.mkdir()
    (former / "of").write_text("before")
    prepared = Prepared(1, "a backup", 7, 0, is_switching=True)
    markers.note_prepared_restore(machine.paths, prepared)
    steps.give_up(run("join", restored=1), instance, node_state.read(instance.paths), Peers())  # type: ignore[arg-type]
    assert (member / "of").read_text() == "before"
    assert node_state.read(machine.paths).is_past_restore(1)


def test_abandoned_switch_of_a_new_machine_removes_the_restored_data(machine: Machine) -> None:
    """Served on, it would be a second cluster."""
    instance = Instance.load(machine.paths)
    machine.write(machine.paths.membership, "initial-cluster-state: existing\n")
    prepared = Prepared(1, "a backup", 7, 0, is_switching=True)
    markers.note_prepared_restore(machine.paths, prepared)
    steps.give_up(run("join", restored=1), instance, node_state.read(instance.paths), Peers())  # type: ignore[arg-type]
    assert not instance.holds_member
    assert not machine.paths.membership.exists()
    assert ("disable", "-q", "etcd.service") in machine.systemctl_calls


def test_abandoned_restore_deletes_its_uploaded_snapshot(machine: Machine, tmp_path: Path) -> None:
    uploaded = tmp_path / "uploaded.db"
    uploaded.write_text("all data")
    prepared = Prepared(1, "a snapshot", 7, 0, str(uploaded))
    markers.note_prepared_restore(machine.paths, prepared)
    instance = Instance.load(machine.paths)
    steps.give_up(run("join", restored=1), instance, node_state.read(instance.paths), Peers())  # type: ignore[arg-type]
    assert not uploaded.exists()
    assert instance.holds_member


class Peers:
    """The member list that another member returns; None if it does not answer."""

    def __init__(self, *members: Member, state: str = "") -> None:
        self.members = None if state else members
        self.state = state

    def members_or_none(self, _: str) -> tuple[Member, ...] | None:
        return self.members

    def probe(self, _: str) -> PeerState:
        return PeerState(self.state)


def test_restore_cannot_be_abandoned_while_a_member_is_unreachable(machine: Machine) -> None:
    """That member may serve the restored data."""
    join_run = run("join", restored=1, peers="etcd-2=https://10.0.0.2:2380")
    instance = Instance.load(machine.paths)
    steps.stop(run("restore-stop"))
    with pytest.raises(Refusal, match="etcd-2 does not answer, and may serve the restored data"):
        steps.give_up(join_run, instance, node_state.read(instance.paths), Peers(state=UNREACHABLE))  # type: ignore[arg-type]
    steps.give_up(join_run, instance, node_state.read(instance.paths), Peers(state=NOT_RUNNING))  # type: ignore[arg-type]
    assert node_state.read(machine.paths).is_past_restore(1)


def test_restore_cannot_be_abandoned_once_another_member_serves_it(machine: Machine) -> None:
    join_run = run("join", restored=1, peers="etcd-2=https://10.0.0.2:2380")
    instance = Instance.load(machine.paths)
    other = Member(2, "etcd-2", ("https://10.0.0.2:2380",), (), is_learner=False)
    with pytest.raises(Refusal, match="etcd-2 already serves the restored data"):
        steps.give_up(join_run, instance, node_state.read(instance.paths), Peers(other))  # type: ignore[arg-type]
    assert not node_state.read(machine.paths).is_past_restore(1)
    own = Member(1, "etcd-1", (instance.peer_url,), (), is_learner=False)
    steps.give_up(join_run, instance, node_state.read(instance.paths), Peers(own, other))  # type: ignore[arg-type]
    assert node_state.read(machine.paths).is_past_restore(1)


@pytest.mark.parametrize("is_open", [True, False])
def test_restored_data_stays_only_as_long_as_its_restore(machine, is_open):
    instance = Instance.load(machine.paths)
    (scratch := restore_progress.reserve_scratch(instance, 1)).mkdir()
    if is_open:
        markers.note_prepared_restore(machine.paths, Prepared(1, "a backup", 7, 0))
    restore_progress.discard_remains(instance, node_state.read(machine.paths))
    assert scratch.exists() == is_open


def test_a_start_without_remains_of_a_restore_writes_no_list(machine):
    restore_progress.discard_remains(Instance.load(machine.paths), node_state.read(machine.paths))
    assert not machine.paths.own_data.exists()


@pytest.mark.parametrize("has_left", [False, True])
@pytest.mark.parametrize("is_between_renames", [False, True])
@pytest.mark.parametrize("had_data", [True, False])
def test_join_gives_up_an_interrupted_switch_and_starts_what_is_left(
    machine, monkeypatch, had_data, is_between_renames, has_left
):
    """A machine without former data is left with none, and must join like a new one."""
    machine.configure("# Joined\n")
    markers.note_prepared_restore(machine.paths, Prepared(1, "a backup", 7, 0, is_switching=True))
    markers.note_stopped_for_restore(machine.paths)
    if is_between_renames:
        (machine.root / "data/member").rename(machine.root / "restored")
    if had_data:
        machine.write(
            machine.root / "data/member.before-restore-1-20260101-000000/wal/0.wal", "former"
        )
    formed = PeerReport(Peer("etcd-2", "https://10.0.0.2:2380"), PeerState(FORMED))
    if has_left:
        markers.note_left(machine.paths, [formed.peer])
    started = []
    monkeypatch.setattr(join.peers, "observe", lambda *_: PeerReports((formed,)))
    monkeypatch.setattr(resume, "resume", lambda *_: started.append("resumed"))
    monkeypatch.setattr(add_member, "add", lambda *_: started.append("added"))
    login = '{"name": "root", "password": "secret"}'
    join.run(dataclasses.replace(run("join"), options=JoinOptions(restored=1), _read=[login]))
    assert started == ["resumed" if had_data and not has_left else "added"]
    left_to_add = {Operation.SHRINK} if has_left and had_data else set()
    assert node_state.read(machine.paths).under_way == left_to_add
    wal = machine.root / "data/member/wal/0.wal"
    assert wal.read_text() == "former" if had_data else not wal.exists()


def test_member_that_joins_restored_cluster_skips_the_restore(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without the record, the next update would restore this member again."""
    peer = Peer("etcd-2", "https://10.0.0.2:2380")
    monkeypatch.setattr(join, "_decide", lambda *_: (None, joining.Join(peer)))
    monkeypatch.setattr(add_member, "add", lambda *_: None)
    login = '{"name": "root", "password": "secret"}'
    join_run = dataclasses.replace(run("join"), options=JoinOptions(restored=3), _read=[login])
    join.run(join_run)
    assert node_state.read(machine.paths).is_past_restore(3)
    steps.stop(run("restore-stop", 3))
    assert machine.systemctl_calls == []


def test_an_earlier_number_does_not_make_a_finished_restore_run_again(machine):
    markers.note_restore_done(machine.paths, 2)
    steps.give_up(
        run("join", restored=1),
        Instance.load(machine.paths),
        node_state.read(machine.paths),
        Peers(),
    )
    assert node_state.read(machine.paths).restore_done == 2
