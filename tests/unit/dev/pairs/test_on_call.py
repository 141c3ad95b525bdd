"""A cell follows the closing Fix or a refusal's own remedy, and fails if they do not work."""

import json
from contextlib import nullcontext
from dataclasses import replace

import pytest

from dev.driver.run import Outcome
from dev.pairs import on_call
from dev.pairs.cells import Fault
from dev.pairs.faults import KINDS, Injected
from dev.pairs.operations import FIRST
from dev.pairs.scene import Scene, Story
from dev.walk.invariants import Violation
from etcd_component.advice.remedy import Action, Manual

UP = {"kind": "command", "line": "pulumi up", "instance": ""}
DONE, FAILED = Outcome(0, ""), Outcome(1, "error: no")
REFUSED = Outcome(1, "error: not now; undo this edit")
HEALTHY = Outcome(0, json.dumps({"clusters": [{"findings": [], "fix": []}]}))
EDITED = FIRST.using(etcd_snapshot_count=1)


def by_hand(action, words, instance="etcd-3"):
    return {"kind": "manual", "action": action, "words": words, "instance": instance}


def advising(*fix, key="problem"):
    findings = [{"key": key, "member": "etcd-1", "note": False, "steps": [UP]}]
    return Outcome(1, json.dumps({"clusters": [{"findings": findings, "fix": fix}]}))


class Scripted(Scene):
    """Its status and its updates have the given outcomes, in turn."""

    def __init__(self, statuses, updates):
        self.story, self.log = Story([FIRST, EDITED]), []
        self.statuses, self.updates = [*statuses], [*updates]

    def settle(self, **_):
        return {}

    def status(self):
        return self.statuses.pop(0)

    def up(self):
        self.story.is_applied = not self.updates[0].status
        return self.updates.pop(0)

    def undo(self):
        self.story.inventories.pop()


@pytest.fixture(autouse=True)
def _no_patience(monkeypatch):
    monkeypatch.setattr(on_call, "PATIENCE", -1)


def follow(outcome, statuses, updates=(), fault=None):
    scene = Scripted(statuses, updates)
    injected = Injected(scene)
    if fault:
        injected.begin(replace(KINDS[fault], inject=lambda _: nullcontext()))
    on_call.OnCall(scene, injected).follow(outcome)
    assert scene.statuses == scene.updates == []
    return scene.cluster


@pytest.mark.parametrize(
    ("outcome", "statuses", "updates", "reason"),
    [
        (FAILED, [advising()], [], "no step is advised"),
        (FAILED, [advising(by_hand("look", "read the journal"))], [], "no step is advised"),
        (FAILED, [advising(UP)], [FAILED], "was advised, and has failed"),
        (REFUSED, [advising(UP)], [FAILED], "was advised, and has failed"),
        (REFUSED, [advising(UP)], [REFUSED], "was advised, and has failed"),
        (FAILED, [advising(UP)] * 2, [DONE], "leads nowhere"),
        (FAILED, [HEALTHY] * 2, [FAILED], "leads nowhere"),
    ],
)
def test_advice_that_does_not_work_fails_the_cell(outcome, statuses, updates, reason):
    with pytest.raises(Violation, match=reason):
        follow(outcome, statuses, updates)


def test_edit_is_undone_only_if_its_refusal_says_so():
    assert follow(FAILED, [advising(UP), HEALTHY], [DONE]) == EDITED
    assert follow(REFUSED, [advising(UP), HEALTHY], [DONE]) == FIRST
    assert follow(FAILED, [advising(UP), advising(UP), HEALTHY], [REFUSED, DONE]) == FIRST


def test_fault_is_cured_by_a_step_that_names_its_cause():
    fix = advising(by_hand("mend-network", "lower the MTU"))
    assert follow(FAILED, [fix, HEALTHY, HEALTHY], [DONE], Fault.SMALL_MTU) == EDITED


def test_refusal_may_name_the_fault_only_if_the_status_asks_no_member():
    named, other = (Outcome(1, f"error: etcd-3: Fix: lower the MTU of etcd-{n}") for n in (3, 1))
    adopting = advising(UP, key="adoption-unfinished")
    assert follow(named, [adopting, HEALTHY], [DONE], Fault.SMALL_MTU) == EDITED
    for error, status in ((named, advising(UP)), (FAILED, adopting), (other, adopting)):
        with pytest.raises(Violation, match="was advised, and has failed"):
            follow(error, [status], [error], Fault.SMALL_MTU)


@pytest.mark.parametrize(
    ("status", "reason"),
    [
        (advising(by_hand("mend-network", "restore the network")), "cures nothing"),
        (advising(by_hand("mend-network", "lower the MTU", "etcd-1")), "cures nothing"),
        (HEALTHY, "still has its fault"),
    ],
)
def test_fault_that_no_step_names_fails_the_cell(status, reason):
    with pytest.raises(Violation, match=reason):
        follow(FAILED, [status], fault=Fault.SMALL_MTU)


@pytest.mark.parametrize(("cluster", "cures"), [(FIRST, False), (FIRST.without(1), True)])
def test_other_end_of_a_cut_link_may_be_blamed_only_among_two_members(cluster, cures):
    scene = Scripted([], [])
    scene.story = Story([cluster])
    injected = Injected(scene)
    injected.begin(replace(KINDS[Fault.CUT_OFF], inject=lambda _: nullcontext()))
    step = Manual(Action.MEND_NETWORK, "restore the network between etcd-2 and etcd-3", "etcd-2")
    assert injected.is_cured_by(step) == cures
