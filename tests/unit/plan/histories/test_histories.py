"""Random histories of edits and interruptions end in an accepted, empty plan."""

import logging
import os

import pytest

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.model import resource_types
from etcd_component.plan.members import immutable_fields
from etcd_component.shared.operations.table_rows import ROWS
from etcd_component.state.decoding import credential_rotations
from etcd_component.state.records.instance import InstanceRecord
from tests.unit.plan.histories.drawing import TRANSPORTS, outcomes
from tests.unit.plan.histories.history import replay, shrunk
from tests.unit.plan.histories.inventories import EDITS, STARTS
from tests.unit.plan.histories.stack import Stack

FIXED_SEED = "0"
MENDED = [
    "openssh guarded lose-last+restore-survivor@60 remove-last",
    "builtin new",
    "builtin guarded lose-last~1",
    "openssh single destroy@60 move-first",
    "builtin single root-generation revert",
    "builtin rotating snapshots@50 revert@50",
    "openssh plain snapshots@45 revert@45 lose-last@0 revert",
    "openssh single client-password@99",
    "openssh guarded grow-learner@31 remove-last",
]
"""Each shows a past or planted fault of the planner that a few random histories can miss."""


@pytest.fixture(autouse=True)
def without_warnings(caplog):
    """Those of all the updates would bury the history that has failed."""
    caplog.set_level(logging.ERROR)


def require_success(outcome):
    if outcome.error:
        print(f"Shrinking: {outcome.history}")
        shortest = shrunk(outcome)
        raise AssertionError(str(shortest)) from shortest.error


def refusals_in(seed, count):
    """Play the histories, and return the codes of their refusals by transport."""
    met = {transport: set() for transport in TRANSPORTS}
    for outcome in outcomes(seed, count):
        require_success(outcome)
        met[outcome.stack.transport].update(outcome.stack.refusals)
    return met


def require_variety(met, *, least):
    assert len(set().union(*met.values())) >= least, met
    for codes in met.values():
        assert codes & {row.name for row in ROWS}, "no operation had to wait for another"


@pytest.mark.parametrize("edits", ["lose-last grow", "lose-last+grow", "lose-last renumber"])
def test_a_lost_learner_leaves_room_for_a_join(edits):
    require_success(outcome := replay(f"builtin single grow-learner {edits}"))
    assert not outcome.stack.refusals


def test_random_histories():
    require_variety(refusals_in(FIXED_SEED, 12), least=12)


@pytest.mark.slow
@pytest.mark.timeout(3000)
def test_many_random_histories():
    require_variety(refusals_in(os.environ.get("SEED") or "1", 60), least=18)


@pytest.mark.parametrize("history", [os.environ["HISTORY"]] if os.getenv("HISTORY") else MENDED)
def test_replay_of_a_history(history):
    require_success(replay(history))


def test_each_edit_can_change_a_valid_inventory():
    """Histories leave out an invalid edit in silence."""
    stack, unused = Stack("builtin", "new"), {*EDITS}
    for inventory in (*STARTS.values(), stack.edited(["restore-survivor"])):
        stack.inventory = inventory
        unused = {name for name in unused if stack.edited([name]) == inventory}
    assert unused == set()


def test_a_circle_of_advice_shrinks_and_replays(monkeypatch):
    monkeypatch.setattr(immutable_fields, "by_hand", lambda *_: Remedy("run {up}", up=UP))
    shortest = shrunk(replay("builtin rotating quota@50 data-dir+jwt@10"))
    assert shortest.history == "builtin rotating data-dir"
    assert replay(shortest.history).fault == "a circle of advice"


@pytest.mark.parametrize(
    ("edit", "file"), [("snapshots@50", "etcd.yaml"), ("3.7@30", "etcd"), ("ca-trust@50", "ca.crt")]
)
def test_a_reverted_rollout_that_is_not_repeated_is_found(monkeypatch, edit, file):
    monkeypatch.setattr(InstanceRecord, "has_other_files", False)
    outcome = replay(f"builtin logins {edit} revert")
    assert outcome.fault == "changed files get no rollout"
    assert outcome.error.args[1] == {"etcd-1": [file]}


@pytest.mark.parametrize(
    ("edits", "kinds"),
    [("client-password@99", ["users"]), ("client-revoked@99", ["serials"])],
)
def test_an_interrupted_rotation_that_is_dropped_is_found(monkeypatch, edits, kinds):
    def read_only_finished_updates(state, cluster):
        return credential_rotations._recorded_by(state, resource_types.CLUSTER, cluster)

    monkeypatch.setattr(credential_rotations, "read", read_only_finished_updates)
    outcome = replay(f"builtin single {edits}")
    assert outcome.fault == "a hold is dropped without a release"
    assert [kind for kind, _ in outcome.error.args[1]] == kinds
