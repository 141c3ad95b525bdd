"""A member passes from one stack to another, and back while that has not finished."""

from __future__ import annotations

import pytest

from etcd_component.agent.member.adopted import stack_takeover
from etcd_component.agent.member.data import data_owner
from etcd_component.agent.member.process import start
from etcd_component.agent.runtime import claim_file, markers, node_state
from etcd_component.agent.runtime.claim_file import Claim
from etcd_component.agent.runtime.options import NodeOptions
from etcd_component.agent.system import privileges
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]

LOST, NEW, NEWER = "a" * 16, "b" * 16, "c" * 16


def claim(owner):
    return Claim(owner, "etcd-1", "10.0.0.1", 2379, 2380, "/data", "/data")


@pytest.fixture
def paths(machine, monkeypatch):
    """Of a member whose stack has rejoined, repaired and restored it, and has the safeguard on."""
    monkeypatch.setattr(privileges, "user", lambda name: name)
    monkeypatch.setattr(privileges, "run_as", lambda _, work: work())
    paths = machine.paths
    machine.configure("# Joined\n")
    machine.have_data()
    machine.write(paths.claim, str(claim(LOST)))
    machine.write(paths.guard, "safeguard=true\n")
    for path in (paths.rejoined, paths.repaired, paths.restored):
        machine.write(path, "3\n")
    for path in (paths.rejoin_begun, paths.desired_access, paths.restore_request, paths.fenced):
        machine.write(path, "3 of the lost stack\n")
    return paths


def contents(paths):
    return {path.name: path.read_text() for path in paths.etc.iterdir()}


def owners(machine):
    return claim_file.read_holder(machine.paths).owner, data_owner.read(machine.root / "data")[
        "owner"
    ]


@pytest.mark.parametrize("declared", [0, 2, 3, 5])
def test_only_a_number_above_that_of_the_adoption_rejoins_or_repairs(machine, paths, declared):
    stack_takeover.take_over(
        paths, node_state.read(paths), claim(NEW), NodeOptions(rejoin=declared, repair=declared)
    )
    assert owners(machine) == (NEW, NEW)
    assert node_state.read(paths).rejoin_done == declared
    assert not start.repair_is_requested(node_state.read(paths), NodeOptions(repair=declared))
    assert start.repair_is_requested(node_state.read(paths), NodeOptions(repair=declared + 1))
    assert not {"guard", "declared", "rejoin-begun"} & contents(paths).keys()


def test_a_finished_adoption_counts_restores_anew_and_keeps_replaced_data(machine, paths):
    data = machine.root / "data"
    for name in (
        "member.before-restore-1-20260101-120000",
        "member.before-restore-12-20260202-120000-7",
    ):
        machine.write(data / name / "db", name)
    machine.write(data / "restore-4/root/server.key", "prepared")
    stack_takeover.take_over(paths, node_state.read(paths), claim(NEW), NodeOptions())
    assert node_state.read(paths).is_past_restore(3)

    stack_takeover.finish(paths, node_state.read(paths))

    assert not node_state.read(paths).is_past_restore(1)
    assert not {"fenced", "restore-request"} & contents(paths).keys()
    assert sorted(path.name for path in data.glob("*restore*")) == [
        "member.before-restore-0-20260101-120000",
        "member.before-restore-0-20260202-120000-7",
    ]
    markers.note_restore_done(paths, 1)
    stack_takeover.finish(paths, node_state.read(paths))
    stack_takeover.give_back(paths, node_state.read(paths))
    assert node_state.read(paths).is_past_restore(1)
    assert owners(machine) == (NEW, NEW)


@pytest.mark.parametrize("name", ["member.before-restore-1-manual", "restore-20261201"])
def test_a_finished_adoption_leaves_the_copies_of_people(machine, paths, name):
    machine.write(machine.root / "data" / name / "db", "mine")
    stack_takeover.take_over(paths, node_state.read(paths), claim(NEW), NodeOptions())

    stack_takeover.finish(paths, node_state.read(paths))

    assert (machine.root / "data" / name / "db").read_text() == "mine"


@pytest.mark.parametrize("stacks", [[NEW], [NEW, NEW], [NEW, NEWER]])
def test_an_unfinished_adoption_is_undone(machine, paths, stacks):
    before = contents(paths)
    for owner in stacks:
        stack_takeover.take_over(paths, node_state.read(paths), claim(owner), NodeOptions(repair=1))
    stack_takeover.give_back(paths, node_state.read(paths))
    after = contents(paths)
    del after["superseded"]
    assert after == before
    assert owners(machine) == (LOST, LOST)
    stack_takeover.require_not_superseded(paths, node_state.read(paths), LOST)


def test_no_former_stack_takes_the_member_back(paths):
    for owner in (NEW, NEWER):
        stack_takeover.require_not_superseded(paths, node_state.read(paths), owner)
        stack_takeover.take_over(paths, node_state.read(paths), claim(owner), NodeOptions())
        stack_takeover.finish(paths, node_state.read(paths))
    for former in (LOST, NEW):
        with pytest.raises(Refusal, match="another stack has adopted cluster etcd from this one"):
            stack_takeover.require_not_superseded(paths, node_state.read(paths), former)


def test_a_member_is_not_given_back_with_a_damaged_record(machine, paths):
    stack_takeover.take_over(paths, node_state.read(paths), claim(NEW), NodeOptions())
    paths.former_stack.write_text("{")
    with pytest.raises(Refusal, match="so the member stays with this stack"):
        stack_takeover.give_back(paths, node_state.read(paths))
    assert owners(machine) == (NEW, NEW)
