"""The default set of `dev/pairs/run` covers what it promises."""

from operator import attrgetter

import pytest

from dev.pairs import cells
from dev.pairs.cells import HALF_DONE, Fault, Origin
from dev.pairs.faults import KINDS
from dev.pairs.operations import OPERATIONS
from dev.pairs.points import POINTS
from dev.pairs.troubles import TROUBLES
from dev.shards import Shard
from etcd_component.shared.operations.operations import DETAILS, Operation, Trouble
from tests.live.sampled_pairs import SAMPLE

DEFAULT = cells.default_set()
EVERY = [*cells.every_cell()]


@pytest.mark.parametrize("half_done", HALF_DONE)
def test_half_done_operation_meets_each_other_one_that_is_not_refused(half_done):
    met = {cell.then for cell in DEFAULT if cell.half_done is half_done and not cell.trouble}
    # A cluster exists already, and only a lost state leads to its adoption. The lab has no
    # other patch release.
    meaningless = {
        half_done,
        *{*DETAILS} - {Operation.END_CERT_LOGINS},
        Operation.CREATE,
        Operation.ADOPTION,
        Operation.PATCH_RELEASE,
    }
    logins = {Operation.CERT_LOGINS, Operation.END_CERT_LOGINS}
    if half_done in {Operation.ADOPTION, Operation.HAND_BACK}:
        meaningless |= logins  # Pigsty's CA is not made for them.
    if half_done in {Operation.CREATE, *logins}:
        meaningless.add(Operation.HAND_BACK)
    refused = {then for then in Operation if cells.is_refused_at_once(half_done, then)}
    assert met == set(Operation) - meaningless - refused


@pytest.mark.parametrize("half_done", HALF_DONE)
def test_half_done_operation_meets_each_trouble_and_stops_at_each_point(half_done):
    own = [cell for cell in DEFAULT if cell.half_done is half_done]
    assert {cell.trouble for cell in own} == {None, *TROUBLES, *Fault}
    assert {cell.point for cell in own} == {*POINTS[half_done]}


def test_first_cells_cover_every_operation_trouble_and_origin():
    first = DEFAULT[:80]
    assert {cell.half_done for cell in first} == {*HALF_DONE}
    assert {cell.trouble for cell in first} == {None, *TROUBLES, *KINDS}
    assert {cell.origin for cell in first} == {*Origin}


def test_every_cell_has_its_own_name_and_can_be_carried_out():
    assert len({*map(str, EVERY)}) == len(EVERY)
    assert {*DEFAULT} < {*EVERY}
    assert {cell.then for cell in EVERY} <= {*OPERATIONS, Operation.CONTINUE, Operation.REVERT}


def test_shards_divide_the_cells():
    one, other = (Shard(number, 2).of(DEFAULT) for number in (1, 2))
    assert sorted(map(str, [*one, *other])) == sorted(map(str, DEFAULT))
    assert len(one) - len(other) in {0, 1}


def test_a_sample_follows_from_its_seed_and_leaves_out_no_operation_or_trouble():
    drawn = cells.sample(DEFAULT, 1)
    assert drawn == cells.sample(DEFAULT, 1) != cells.sample(DEFAULT, 2)
    assert len({*drawn}) == 100
    for trait in map(attrgetter, ("half_done", "trouble", "then")):
        assert {*map(trait, drawn)} == {*map(trait, DEFAULT)}


def test_patterns_select_by_name():
    found = cells.matching(DEFAULT, ["*:move@*+disk-full:*", "*:grow@*:defrag"])
    assert {(cell.half_done, cell.trouble) for cell in found} >= {
        (Operation.MOVE, Trouble.DISK_FULL),
        (Operation.GROW, None),
    }
    assert {cell.half_done for cell in found} == {Operation.MOVE, Operation.GROW}


def test_sample_on_nodes_names_cells_that_exist():
    assert len(cells.matching(EVERY, SAMPLE)) == len(SAMPLE)


def test_each_trouble_of_the_table_is_among_those_of_cells():
    """No cell lets a CA expire. tests/live/test_expired_ca.py does, with nothing half done."""
    made = {each.value for each in (*TROUBLES, *KINDS)}
    assert {each.value for each in Trouble} - made == {
        Trouble.NO_SPARE_VOTER.value,
        Trouble.EXPIRED_CA.value,
    }
