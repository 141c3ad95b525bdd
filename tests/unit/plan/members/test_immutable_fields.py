"""A member keeps its data directory and its role, and its address unless the state shows a move."""

from __future__ import annotations

import dataclasses

import pytest

from etcd_component.model import Cluster
from etcd_component.plan.members.immutable_fields import refusal
from etcd_component.plan.members.removals import refuse_unsafe
from etcd_component.state.last_update import parse
from etcd_component.state.records.stack import UNAVAILABLE
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.state.exported import export

ORIGIN = ["10.10.10.10", "/data/etcd", "voter"]


def with_first(model: Cluster, **changes: object) -> Cluster:
    first, *others = model.instances
    changed = dataclasses.replace(first, **changes)  # type: ignore[arg-type]
    return dataclasses.replace(model, instances=(changed, *others))


@pytest.mark.parametrize(
    ("origin", "reason"),
    [
        (
            ["10.10.10.99", "/data/etcd", "voter"],
            Code("move-without-state", former="10.10.10.99", address="10.10.10.10"),
        ),
        (["10.10.10.10", "/data/other", "voter"], Code("data-dir-changed", data_dir="/data/other")),
        (ORIGIN, None),
        (["10.10.10.10", "/data/etcd", "learner"], None),
        ([], None),
        (None, None),
    ],
)
def test_a_member_cannot_change_its_address_or_data_directory(
    origin: list[str] | None, reason: Code | None
) -> None:
    assert refusal(cluster(3), cluster(1).instances[0], origin) == reason


def test_the_words_of_each_refusal() -> None:
    learner = dataclasses.replace(cluster(1).instances[0], learner=True)
    origins = (["10.10.10.99", *ORIGIN[1:]], [ORIGIN[0], "/data/other", "voter"], ORIGIN)
    moved, other_directory, demoted = (refusal(cluster(3), learner, each).text for each in origins)
    assert moved == (
        "according to its record, etcd-1 is a member on 10.10.10.99 and cannot be moved to"
        " 10.10.10.10 while the state is unknown, or has it as lost"
    )
    assert other_directory == (
        "according to the state, etcd-1 has its data in /data/other, and etcd_data cannot move it"
        " to /data/etcd"
    )
    assert demoted == (
        "according to the state, etcd-1 is a voter, and etcd cannot demote a voter to a learner"
    )


def test_a_voter_cannot_become_a_learner() -> None:
    learner = dataclasses.replace(cluster(1).instances[0], learner=True)
    assert refusal(cluster(3), learner, ORIGIN) == Code("voter-made-learner", name="etcd-1")
    assert refusal(cluster(3), learner, [*ORIGIN[:2], "learner"]) is None


def test_new_addresses_are_left_to_the_machines() -> None:
    moved = with_first(cluster(3), node=node("10.10.10.99"))
    lost = with_first(moved, lost=True)
    # The host keys are secrets of the state.
    readable = parse(export(recorded(cluster(3)), revealed=True))
    first, second, third = cluster(3).instances
    exchanged = (
        dataclasses.replace(first, node=second.node),
        dataclasses.replace(second, node=first.node),
        third,
    )
    for model in (moved, lost, dataclasses.replace(moved, instances=exchanged)):
        assert refuse_unsafe(stack_plan_of(readable, model)) == []
    assert refuse_unsafe(stack_plan_of(UNAVAILABLE, moved)) == []


@pytest.mark.parametrize("edit", [{"data_dir": "/data/other"}, {"seq": 9}])
@pytest.mark.parametrize("size", [1, 3])
def test_the_only_voter_is_told_to_add_another_before_it_leaves(edit: dict, size: int) -> None:
    state = parse(export(recorded(cluster(size)), revealed=True))
    (error,) = refuse_unsafe(stack_plan_of(state, with_first(cluster(size), **edit)))
    first, _ = str(error).split("delete the line")
    assert ("add a voter on another machine" in first) == (size == 1)
