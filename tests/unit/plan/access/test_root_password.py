"""An update that skips a generation of the root password is refused."""

from __future__ import annotations

import pytest

from etcd_component.advice.remedy import UP, Edit, EditKind
from etcd_component.model import User
from etcd_component.plan import conflicts
from etcd_component.plan.access.root_password import (
    check_against_current,
    refuse_unknown_password,
    unknown_former_problem,
)
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.stack import StackRecord
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import state_after


def after(generation: int) -> LastUpdate:
    """The state of a cluster that was created with that generation."""
    return state_after(recorded(cluster(1, root_password_generation=generation)))


@pytest.mark.parametrize(
    ("before", "desired", "refused"),
    [(1, 1, False), (1, 2, False), (1, 3, True), (7, 7, False), (7, 8, False), (7, 9, True)],
)
def test_the_root_password_generation_can_only_be_raised_by_one(
    before: int, desired: int, refused: bool
) -> None:
    errors = [
        *refuse_unknown_password(
            plan_of(after(before), cluster(1, root_password_generation=desired))
        )
    ]
    assert [error.place for error in errors] == (["cluster etcd"] if refused else [])
    assert errors == [Code("root-generation-skipped", former=desired - 1, number=desired)] * refused


def test_the_remedies_have_their_edits_as_steps() -> None:
    name, model = "etcd_root_password_generation", cluster(1, root_password_generation=3)
    assert check_against_current(model, "another").remedy.steps == (Edit(name, 4),)
    back, raised = Edit(name, EditKind.REVERT), Edit(name, EditKind.RAISE)
    assert unknown_former_problem(model).remedy.steps == (back, UP, raised)


def test_a_new_cluster_can_start_with_any_root_password_generation() -> None:
    desired = [cluster(1, root_password_generation=5)]
    assert [*refuse_unknown_password(plan_of(StackRecord(), *desired))] == []


def test_no_user_is_removed_in_the_update_that_changes_the_password() -> None:
    previous = state_after(recorded(cluster(1, users=(User("app", ()),))))
    assert [*conflicts.refuse_conflicts(plan_of(previous, cluster(1)))] == []
    (problem,) = conflicts.refuse_conflicts(
        plan_of(previous, cluster(1, root_password_generation=2))
    )
    assert problem == Code("access-with-password-change")
    assert problem.text == (
        "user app cannot be removed in an update that changes root's password, because their"
        " removal needs the previous one"
    )
