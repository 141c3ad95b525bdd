"""A member keeps its address, its data directory and its role."""

from __future__ import annotations

import dataclasses

import pytest

from etcd_component.model import Cluster
from etcd_component.plan.origin import refusal
from etcd_component.preview.removals import removals
from etcd_component.state.last_update import UNKNOWN, LastUpdate
from tests.unit.exported import state_after
from tests.unit.recording import cluster, node, recorded

ORIGIN = ["10.10.10.10", "/data/etcd", "voter"]


@pytest.fixture(scope="module")
def three() -> LastUpdate:
    return state_after(recorded(cluster(3)))


def with_first(model: Cluster, **changes: object) -> Cluster:
    first, *others = model.instances
    changed = dataclasses.replace(first, **changes)  # type: ignore[arg-type]
    return dataclasses.replace(model, instances=(changed, *others))


@pytest.mark.parametrize(
    ("origin", "reason"),
    [
        (["10.10.10.99", "/data/etcd", "voter"], "cannot be moved to 10.10.10.10; to replace"),
        (["10.10.10.10", "/data/other", "voter"], "has its data in /data/other"),
        (ORIGIN, None),
        (["10.10.10.10", "/data/etcd", "learner"], None),
        ([], None),
        (None, None),
    ],
)
def test_a_member_cannot_change_its_address_or_data_directory(
    origin: list[str] | None, reason: str | None
) -> None:
    error = refusal(cluster(1).instances[0], origin)
    assert error is None if reason is None else reason in str(error)


def test_a_voter_cannot_become_a_learner() -> None:
    learner = dataclasses.replace(cluster(1).instances[0], learner=True)
    assert "cannot demote a voter" in str(refusal(learner, ORIGIN))
    assert refusal(learner, [*ORIGIN[:2], "learner"]) is None


def test_a_preview_refuses_to_move_a_member_unless_it_is_lost(three: LastUpdate) -> None:
    moved = with_first(cluster(3), node=node("10.10.10.99"))
    (error,) = removals(three, [moved]).refusals
    assert str(error).startswith("10.10.10.99: etcd-1 is a member on 10.10.10.10 and cannot be")
    lost = with_first(cluster(3), node=node("10.10.10.99"), lost=True)
    assert removals(three, [lost]).refusals == ()
    # Without a readable state, only the nodes can refuse it.
    assert removals(UNKNOWN, [moved]).refusals == ()


def test_two_members_with_swapped_machines_are_each_refused_once(three: LastUpdate) -> None:
    first, second, third = cluster(3).instances
    swapped = (
        dataclasses.replace(first, node=second.node),
        dataclasses.replace(second, node=first.node),
        third,
    )
    errors = removals(three, [dataclasses.replace(cluster(3), instances=swapped)]).refusals
    assert sorted(error.location for error in errors) == ["10.10.10.10", "10.10.10.11"]
