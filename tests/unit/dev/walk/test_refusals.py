"""The walk expects the refusals that the program has, in the words that it uses."""

import re
from dataclasses import replace

import pytest

from dev.walk.model import Cluster, initial_variables
from dev.walk.operations.base import REASONS
from dev.walk.steps import Step
from etcd_component import InvalidInventory
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.program.recording import recorded
from tests.unit.helpers.state.exported import state_after

ADDRESSES = {node: f"192.0.2.{10 + node}" for node in range(5)}
TWO = Cluster({}, initial_variables("3.6.16")).adding(0, 1).using(etcd_backup=True)
WITH_LEARNER = TWO.adding(2, learner=True)
SHRUNK_AND_DOWNGRADED = replace(TWO, before=TWO.adding(2).using(etcd_version="3.7.5"))
PASSWORD = ["change-root-password", {"raise": 1}]
GROW, SHRINK = ["grow", {"nodes": [3]}], ["shrink", {"seqs": [2]}]
UPGRADE = ["change-version", {"version": "3.7.5"}]


def both(*edits):
    return Step("both", {"edits": edits})


@pytest.mark.parametrize(
    ("before", "step", "reason"),
    [
        (TWO, both(PASSWORD, GROW), ""),
        (TWO, both(PASSWORD, SHRINK), "former"),
        (TWO, both(PASSWORD, ["switch-backups", {"on": False}]), "former"),
        (TWO, both(UPGRADE, SHRINK), ""),
        (TWO, both(UPGRADE, GROW), "joins"),
        (SHRUNK_AND_DOWNGRADED, Step("undo"), "joins"),
        (TWO, both(SHRINK, ["grow", {"nodes": [1]}]), "number"),
        (TWO, Step("renumber", {"seq": 1}), "number"),
        (TWO, Step("change-root-password", {"raise": 2}), "password"),
        (TWO, Step("skip-ca-step"), "ca"),
        (TWO, Step("rename"), "rename"),
        (TWO, Step("move-data"), "data"),
        (TWO, Step("demote", {"seq": 1}), "demote"),
        (WITH_LEARNER, Step("demote", {"seq": 1}), "learners"),
        (WITH_LEARNER.without(2), Step("demote", {"seq": 1}), "demote"),
        (WITH_LEARNER, both(["end-learner", {"promote": False}], GROW), "learners"),
        (WITH_LEARNER, both(["end-learner", {"promote": True}], GROW), ""),
    ],
)
def test_the_model_and_the_program_refuse_the_same(read, before, step, reason):
    def load(cluster):
        return read(cluster.config(ADDRESSES)["inventory"])[0]

    plan = step.plan(before)
    try:
        after = load(plan.after)
    except InvalidInventory as invalid:
        errors = invalid.errors
    else:
        previous = state_after(recorded(*load(before), before=LastUpdate()))
        errors = refused(previous, *after)
    assert plan.refused == reason
    assert re.search(REASONS[reason] if reason else "^$", " ".join(map(str, errors)))
