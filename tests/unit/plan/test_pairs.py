"""Each operation, interrupted after each of its steps, meets each next step.

The states are made from the resources that the program registers, so these cells go the whole way:
from the state to the record, through the table and all other refusals, to the preview's words.
"""

import pytest

from etcd_component.advice.remedy import steps
from etcd_component.plan import conflicts
from etcd_component.preview import removals
from etcd_component.preview.changes.summary import NO_CHANGES, summarize
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.last_update import parse
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import setting
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import NOW, recorded
from tests.unit.helpers.state.exported import export, record_of, stack_of
from tests.unit.helpers.state.half_done import begun, exported, interrupted, interrupted_exports
from tests.unit.helpers.state.operations import (
    BEGUN,
    CREATED,
    EDITS,
    NAMES,
    RECOVERIES,
    STARTS,
    edited,
    update,
)
from tests.unit.helpers.state.transports import changed_steps

REFUSED = {
    Operation.CREATE: {Operation.UPGRADE, Operation.DOWNGRADE},
    Operation.ADOPTION: {*EDITS, Operation.REMOVE_LOST}
    - {Operation.RESTART, Operation.CA_ROTATION, Operation.PASSWORD_ROTATION, Operation.REJOIN},
    Operation.GROW: {Operation.UPGRADE, Operation.DOWNGRADE},
    Operation.SHRINK: {Operation.RESTORE, Operation.PASSWORD_ROTATION},
    Operation.PASSWORD_ROTATION: {Operation.SHRINK},
    Operation.UPGRADE: {Operation.GROW, Operation.MOVE},
    Operation.DOWNGRADE: {Operation.GROW, Operation.MOVE},
    Operation.MOVE: {Operation.RESTORE, Operation.UPGRADE, Operation.DOWNGRADE},
    Operation.RESTORE: {Operation.SHRINK, Operation.MOVE, Operation.UPGRADE, Operation.DOWNGRADE},
}
"""What must wait at some point of each operation. All other pairs go on at every point."""
MUST_STAY = Code("root-generation-lowered", number=2)


def each_operation(test):
    cases = pytest.mark.parametrize(
        ("start", "operation"), BEGUN, ids=lambda value: getattr(value, "value", value)
    )
    return cases(test)


def preview(previous, model):
    plan = stack_plan_of(previous, model, now=NOW)
    leaving = [*removals.describe_leaving(stack_of(previous), plan.clusters)]
    return summarize(plan, leaving).text


@pytest.mark.parametrize("operation", EDITS, ids=lambda each: each.value)
def test_both_transports_are_interrupted_at_the_same_steps(operation):
    builtin, openssh = (update(start, operation)[1] for start in ("created", "openssh"))
    assert openssh.keys() == builtin.keys()


def test_an_update_in_which_no_step_is_found_fails_its_test():
    state = exported(CREATED)
    with pytest.raises(AssertionError, match="runs no step"):
        interrupted(state, state)


@each_operation
def test_the_record_names_the_operation_until_it_has_finished(start, operation):
    _, points, finished = update(start, operation)
    seen = {point: record_of(state).under_way for point, state in points.items()}
    assert {operation} in seen.values(), seen
    # The first steps only upload or install, and the last one of a rotation is its restart.
    assert all(under_way <= {operation, Operation.RESTART} for under_way in seen.values()), seen
    assert record_of(finished).under_way == set()


@each_operation
def test_the_same_update_again_goes_on_and_says_that_it_has_work(start, operation):
    model, points, finished = update(start, operation)
    assert {point: found for point, each in points.items() if (found := refused(each, model))} == {}
    assert not preview(next(iter(points.values())), model).startswith(NO_CHANGES)
    assert preview(finished, model).startswith(NO_CHANGES)


@each_operation
def test_the_reverted_edit_goes_on_unless_it_would_lose_something(start, operation):
    model, points, _ = update(start, operation)
    former = STARTS[start] if operation in EDITS else setting(adopt=None)(model)
    for point, state in points.items():
        is_switched = bool(record_of(state).serving_restored_data)
        must_finish = is_switched or record_of(state).adoption.is_pending
        if operation is Operation.PASSWORD_ROTATION:
            # From the last rollout on, the next step may have set the password unrecorded.
            logins = (state.stdin(f"{name}-rollout") for name in record_of(state).members)
            must_finish = all(len(each.splitlines()) == 2 for each in logins)
        assert bool(refused(state, former)) == must_finish, point
        assert preview(state, former)


def test_a_member_moves_in_half_an_upgrade_only_once_another_has_the_version():
    model, points, _ = update("created", Operation.UPGRADE)
    moved = EDITS[Operation.MOVE](model)
    assert [*conflicts.refuse_conflicts(plan_of(points["after etcd-3-config"], moved))] != []
    assert [*conflicts.refuse_conflicts(plan_of(points["after etcd-1-rollout"], moved))] == []


def test_the_preview_says_that_a_reverted_restore_is_given_up():
    _, points, _ = update("created", Operation.RESTORE)
    assert "restore 1 is given up" in preview(points["after etcd-2-restore-stop"], CREATED)


def test_generation_of_the_password_that_root_has_cannot_be_lowered():
    _, _, finished = update("created", Operation.PASSWORD_ROTATION)
    (refusal,) = refused(finished, CREATED)
    assert refusal == MUST_STAY
    assert refusal == Code("revert-of-new-password")


@each_operation
def test_each_other_edit_goes_on_or_waits_with_advice_that_works(start, operation):
    model, points, finished = update(start, operation)
    waiting = set()
    for asked, edit in (EDITS | RECOVERIES).items():
        for point, state in points.items():
            for problem in conflicts.refuse_conflicts(plan_of(state, edited(model, edit))):
                waiting.add(asked)
                assert steps(problem.remedy), (point, asked)
            assert preview(state, edited(model, edit))
        # The advice: the same update again, which goes on, and then this edit.
        assert [*conflicts.refuse_conflicts(plan_of(finished, edited(model, edit)))] == [], asked
    assert waiting == REFUSED.get(operation, set())


@pytest.mark.parametrize(
    ("operation", "step"),
    [(Operation.RESTART, "config"), (Operation.UPGRADE, "binary"), (Operation.CA_ROTATION, "tls")],
)
def test_a_revert_runs_the_rollouts_of_members_that_may_have_loaded_the_files(operation, step):
    """A reboot or an unrecorded rollout has loaded them, and no input of the rollout changes."""
    _, points, _ = update("created", operation)
    state = next(each for point, each in points.items() if point.endswith(f"-{step}"))
    (reached,) = (name for name in NAMES if record_of(state).instance(name).has_other_files)
    reverted = recorded(CREATED, before=state)
    runs = [name for name in NAMES if "logging" in reverted.command(f"{name}-rollout").inputs]
    assert runs == [reached]
    assert f"{reached} restarts if it has loaded the files" in preview(state, CREATED)

    finished = parse(export(reverted, revealed=True))
    again = recorded(CREATED, before=finished).command(f"{reached}-rollout")
    assert again.inputs == reverted.command(f"{reached}-rollout").inputs


@pytest.mark.parametrize(
    ("operation", "step"),
    [(Operation.RESTART, "config"), (Operation.UPGRADE, "binary"), (Operation.CA_ROTATION, "tls")],
)
def test_a_revert_that_fails_in_turn_leaves_those_rollouts_to_the_next_update(operation, step):
    """The revert has recorded the former rollout as wanted, but not put the former files back."""
    before = exported(CREATED)
    ends = interrupted_exports(before, exported(EDITS[operation](CREATED), before))
    first = next(each for point, each in ends if point.endswith(f"-{step}"))
    state = parse(begun(first, exported(CREATED, first)))

    record = record_of(state)
    (reached,) = (name for name in NAMES if not record.instance(name).is_rolled_out)
    assert record.under_way
    assert "logging" in recorded(CREATED, before=state).command(f"{reached}-rollout").inputs


@pytest.mark.parametrize(
    ("operation", "step"),
    [(Operation.RESTART, "config"), (Operation.UPGRADE, "binary"), (Operation.CA_ROTATION, "tls")],
)
def test_a_revert_that_stops_after_the_files_leaves_the_rollout_to_the_next_update(operation, step):
    """The files match the last rollout again, but the member may still run with the other ones."""
    state = exported(CREATED)
    # The second round begins with the other value of `logging`.
    for _ in range(2):
        for model in (EDITS[operation](CREATED), CREATED):
            points = dict(interrupted_exports(state, exported(model, state)))
            state = points[f"after etcd-1-{step}"]
        assert record_of(parse(state)).under_way

        finished = exported(CREATED, state)
        assert "etcd-1-rollout" in changed_steps(state, finished)
        assert not record_of(parse(finished)).under_way
        state = finished


def test_no_generation_before_the_one_in_use_is_accepted_during_a_later_rotation():
    second, third = (setting(root_password_generation=number)(CREATED) for number in (2, 3))
    before = exported(second, exported(CREATED))
    _, state = next(interrupted(before, exported(third, before)))
    assert refused(state, second) == []
    assert MUST_STAY in refused(state, CREATED)


def test_a_rotation_that_lifts_the_safeguard_is_not_reverted_once_etcd_has_the_password():
    guarded = setting(safeguard=True)(CREATED)
    before, rotated = exported(guarded), setting(root_password_generation=2)(CREATED)
    state = dict(interrupted(before, exported(rotated, before)))["after etcd-access"]
    assert MUST_STAY in refused(state, guarded)
