"""Every cell of the table: following its advice leads to the operation that was asked."""

import itertools
from dataclasses import replace

import pytest

from etcd_component.advice.remedy import DESTROY, UP, Action, Edit, Manual, steps
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import (
    INTERRUPTIBLE,
    Operation,
    Situation,
    Trouble,
    quorum_troubles,
)
from etcd_component.shared.operations.row import Outcome
from etcd_component.shared.operations.table_rows import ROWS

AWAY = quorum_troubles(3, 1)
NOSPACE = frozenset({Trouble.NOSPACE_HISTORY, Trouble.NOSPACE_LIVE})
ALARMS = [{Trouble.NOSPACE_HISTORY}, NOSPACE]
AXES = (
    [quorum_troubles(5, healthy) for healthy in (5, 4, 3, 2)],
    [set(), *ALARMS],
    *([set(), {each}] for each in (Trouble.DISK_FULL, Trouble.LOST_STATE, Trouble.WRONG_CLOCK)),
)
TROUBLES = [frozenset().union(*each) for each in itertools.product(*AXES)]
"""All that can ail a cluster at once."""
CAUSES = {
    Action.OPEN_PORT: {Trouble.PEER_PORT_CLOSED},
    Action.MEND_NETWORK: {Trouble.CUT_OFF},
    Action.SPEED_UP_DISK: {Trouble.SLOW_DISK},
}
TROUBLES += [frozenset().union(*each) for each in itertools.product(CAUSES.values(), *AXES[:2])]
HALF_DONE = {
    "nothing": Situation(),
    **{each.value: Situation(frozenset({each})) for each in INTERRUPTIBLE},
    "restore that serves": Situation(
        frozenset({Operation.RESTORE}), irreversible=frozenset({Operation.RESTORE})
    ),
    "hand-back of a member": Situation(
        frozenset({Operation.HAND_BACK}), irreversible=frozenset({Operation.HAND_BACK})
    ),
}
CURED_BY = {
    **CAUSES,
    Action.START_MACHINE: AWAY,
    Action.FREE_DISK: {Trouble.DISK_FULL},
    Action.SET_CLOCK: {Trouble.WRONG_CLOCK},
    Action.DELETE_KEYS: NOSPACE,
    Action.MAKE_ROOM: NOSPACE,
    Operation.DEFRAG: {Trouble.NOSPACE_HISTORY},
    Operation.RAISE_QUOTA: NOSPACE,
    Operation.REMOVE_LOST: AWAY,
    Operation.RESTORE: AWAY | NOSPACE,
    Operation.ADOPTION: {Trouble.LOST_STATE},
}
ENDING = {Operation.CONTINUE, Operation.REVERT, Operation.DESTROY}


def after(situation, way):
    """The situation once a remedy was followed, by what its first step is known to do."""
    first, *others = steps(way)
    operation = table.first_operation_of(way)
    cured = CURED_BY.get(first.action if isinstance(first, Manual) else operation, set())
    # One remedy removes a member by hand, and then gives the adoption up.
    gives_up = any("destroy" in getattr(step, "line", "") for step in others)
    if operation in ENDING or gives_up:
        return Situation(troubles=situation.troubles)
    if operation is Operation.RAISE_QUOTA and situation.troubles.isdisjoint(cured):
        return Situation(troubles=situation.troubles)  # Its update finishes what is under way.
    return replace(situation, troubles=situation.troubles - cured)


def assert_leads_to(asked, situation, seen):
    """Whichever way is chosen, each is admitted and changes something, until `asked` goes on."""
    if (asked, situation) in seen:
        return
    seen.add((asked, situation))
    decision = table.decide(situation, asked)
    assert bool(decision.ways) == bool(decision.reason) == decision.is_refused, (situation, asked)
    for way in decision.ways:
        operation = table.first_operation_of(way)
        assert not (operation and table.decide(situation, operation).is_refused), (situation, way)
        # Nothing is ever added to a situation, so a change is progress.
        assert after(situation, way) != situation, (situation, asked, way)
        assert_leads_to(asked, after(situation, way), seen)


@pytest.mark.parametrize("half_done", HALF_DONE)
def test_following_the_advice_ends_with_the_operation_going_on(half_done):
    seen = set()
    for troubles, asked in itertools.product(TROUBLES, Operation):
        assert_leads_to(asked, replace(HALF_DONE[half_done], troubles=troubles), seen)
    assert len(seen) >= len(TROUBLES) * len(Operation)


@pytest.mark.parametrize("asked", Operation)
def test_everything_goes_on_in_a_healthy_cluster(asked):
    assert table.decide(Situation(), asked).outcome is Outcome.GO_ON


@pytest.mark.parametrize("pair", [*itertools.combinations(INTERRUPTIBLE, 2)], ids=str)
def test_what_is_under_way_can_be_finished_whatever_else_is(pair):
    for asked in (*pair, Operation.CONTINUE):
        assert not table.decide(Situation(frozenset(pair)), asked, pair).is_refused


@pytest.mark.parametrize("half_done", HALF_DONE)
def test_a_destroy_is_never_refused_while_the_state_exists(half_done):
    for troubles in (each for each in TROUBLES if Trouble.LOST_STATE not in each):
        situation = replace(HALF_DONE[half_done], troubles=troubles)
        assert not table.decide(situation, Operation.DESTROY).is_refused


@pytest.mark.parametrize("half_done", HALF_DONE)
@pytest.mark.parametrize("alarm", ALARMS)
@pytest.mark.parametrize("healthy", [5, 4])
def test_a_higher_quota_is_open_in_every_phase(half_done, alarm, healthy):
    situation = replace(HALF_DONE[half_done], troubles=quorum_troubles(5, healthy) | alarm)
    update = {Operation.RAISE_QUOTA, Operation.RESTART, *situation.under_way} - {Operation.DEFRAG}
    if half_done == "hand-back of a member":
        assert "`etcdctl defrag" in table.decide(situation, Operation.RAISE_QUOTA).remedy
    else:
        assert not any(table.decide(situation, asked, update).is_refused for asked in update)


@pytest.mark.parametrize("half_done", HALF_DONE)
def test_a_lost_member_is_removed_in_every_phase(half_done):
    situation = replace(HALF_DONE[half_done], troubles=quorum_troubles(3, 2) | NOSPACE)
    decision = table.decide(situation, Operation.REMOVE_LOST)
    if half_done == "adoption":
        assert "`etcdctl member remove`" in decision.remedy
    else:
        assert not decision.is_refused


@pytest.mark.parametrize("asked", [Operation.DEFRAG, Operation.RAISE_QUOTA])
def test_no_cure_costs_the_quorum(asked):
    situation = Situation(troubles=quorum_troubles(3, 2) | {Trouble.NOSPACE_HISTORY})
    assert "start the members that are down" in table.decide(situation, asked).remedy


@pytest.mark.parametrize(
    ("voters", "healthy", "worst"),
    [
        (1, 0, Trouble.NO_QUORUM),
        (2, 1, Trouble.NO_QUORUM),
        (3, 2, Trouble.NO_SPARE_VOTER),
        (4, 3, Trouble.NO_SPARE_VOTER),
        (5, 4, Trouble.VOTER_AWAY),
        (5, 3, Trouble.NO_SPARE_VOTER),
        (5, 2, Trouble.NO_QUORUM),
    ],
)
def test_troubles_of_the_quorum_include_the_lesser_ones(voters, healthy, worst):
    order = [Trouble.VOTER_AWAY, Trouble.NO_SPARE_VOTER, Trouble.NO_QUORUM]
    assert quorum_troubles(voters, healthy) == {*order[: order.index(worst) + 1]}
    assert quorum_troubles(voters, voters) == set()


@pytest.mark.parametrize("cure", [Operation.REPAIR, Operation.REJOIN, Operation.DEFRAG])
def test_one_full_disk_does_not_hold_back_the_cure_of_other_members(cure):
    assert not table.decide(Situation(troubles=frozenset({Trouble.DISK_FULL})), cure).is_refused


def test_a_way_has_its_edit_and_its_update_as_steps():
    for way in {way for row in ROWS for way in row.ways}:
        if way.steps == (UP,):
            assert way == "run `pulumi up` to finish it"
        assert not isinstance(way.steps[-1], Edit), way


def test_the_safeguard_of_a_hand_back_is_named_but_is_no_step():
    advice = table.decide(HALF_DONE["hand-back of a member"], Operation.RESTART).remedy
    assert "set etcd_safeguard: false" in advice
    assert advice.steps == (Manual(Action.OTHER, "hand the other members back"), DESTROY)
