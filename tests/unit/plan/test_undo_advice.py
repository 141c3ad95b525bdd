"""An edit that has to wait is undone alone, so that a recovery in the same update stays."""

import pytest

from etcd_component.advice.remedy import UP, Action, steps
from etcd_component.advice.text import render_for_arguments
from etcd_component.plan import conflicts
from etcd_component.shared.operations.operations import Operation
from tests.unit.helpers.model.models import grow, host, setting
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.state.operations import CREATED, EDITS, RECOVERIES, update

LOSE = host(1, lost=True)
KEEP_LOST = "keep etcd_lost: true on etcd-1"


def advice(state, model):
    return [str(each.remedy) for each in conflicts.refuse_conflicts(plan_of(state, model))]


@pytest.mark.parametrize("change", [Operation.UPGRADE, Operation.DOWNGRADE])
def test_only_the_line_of_a_replacement_waits_for_a_change_of_the_version(change):
    model, points, _ = update("created", change)
    lost = RECOVERIES[Operation.REMOVE_LOST](model)
    state = points["after etcd-1-rollout"]
    (refusal,) = refused(state, grow(lost))
    assert refusal.remedy == (
        "undo only the edit that adds etcd-5 (delete its line; keep etcd_lost: true on etcd-3), run"
        f" `pulumi up`, and then repeat it [rule: join-during-{change.value}]"
    )
    assert "(delete its node; keep `lost=True` on etcd-3" in render_for_arguments(refusal.remedy)
    undo, then = steps(refusal.remedy)
    assert (undo.action, then) == (Action.UNDO_EDIT, UP)
    assert not refused(state, lost)


@pytest.mark.parametrize(
    ("half_done", "asked", "edit"),
    [
        (Operation.UPGRADE, Operation.GROW, "that adds etcd-5"),
        (Operation.UPGRADE, Operation.MOVE, "of the address of etcd-2|of etcd_version"),
        (Operation.GROW, Operation.UPGRADE, "of etcd_version|that adds etcd-5"),
        (Operation.SHRINK, Operation.PASSWORD_ROTATION, "of root's password"),
        (Operation.SHRINK, Operation.RESTORE, "that removes etcd-3"),
        (Operation.PASSWORD_ROTATION, Operation.SHRINK, "that removes etcd-3 (put its line back"),
        (Operation.MOVE, Operation.RESTORE, "of etcd_restore"),
        (Operation.RESTORE, Operation.MOVE, "of the address of etcd-2|of etcd_restore"),
        (Operation.RESTORE, Operation.UPGRADE, "of etcd_version"),
    ],
)
def test_other_rows_name_their_edit_and_keep_the_recoveries(half_done, asked, edit):
    model, points, _ = update("created", half_done)
    both = EDITS[asked](RECOVERIES[Operation.RAISE_QUOTA](model))
    remedies = {each for state in points.values() for each in advice(state, both)}
    assert remedies
    for remedy in remedies:
        assert any(remedy.startswith(f"undo only the edit {each}") for each in edit.split("|"))
        assert "keep the higher etcd_quota" in remedy


def test_several_new_machines_are_named_without_a_recovery_too():
    model, points, _ = update("created", Operation.UPGRADE)
    (remedy,) = advice(points["after etcd-1-rollout"], grow(grow(model)))
    assert remedy.startswith(
        "undo only the edit that adds etcd-5 and etcd-7 (delete their lines), run `pulumi up`"
    )


def test_a_refused_revert_keeps_a_lost_member_lost():
    _, _, finished = update("created", Operation.PASSWORD_ROTATION)
    (remedy,) = advice(finished, LOSE(CREATED))
    assert remedy.startswith(f"undo only the edit of root's password ({KEEP_LOST}) and run")


def test_a_recovery_that_is_refused_too_is_not_kept():
    model, points, _ = update("adopted", Operation.ADOPTION)
    edited = setting(version="3.7.3")(LOSE(model))
    remedies = [each for state in points.values() for each in advice(state, edited)]
    assert any("undo only the edit of etcd_version" in each for each in remedies)
    assert not any(KEEP_LOST in each for each in remedies)
