"""Remedies are read from the status and from errors."""

import json

import pytest

from dev.pairs import messages
from etcd_component.advice.remedy import DEFRAG, UP, Action, Change, Edit, Manual
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Situation, Trouble


def finding(key, *steps, note=False):
    return {"key": key, "member": "etcd-2", "note": note, "steps": steps}


def test_status_gives_each_remedy_once_and_none_for_notes():
    edit = {"kind": "edit", "parameter": "etcd_repair", "change": "set", "value": 1}
    edit["instance"] = "etcd-2"
    start = {"kind": "manual", "action": "start-machine", "words": "start it", "instance": ""}
    defrag = {"kind": "command", "line": DEFRAG.line, "instance": ""}
    findings = [
        *(finding("unit", edit), finding("ca", edit), finding("no-answer", start)),
        *(finding("lag"), finding("drop-in", defrag, note=True)),
    ]
    text = json.dumps({"clusters": [{"findings": findings}]})

    assert messages.in_status(text) == [
        (Edit("etcd_repair", 1, "etcd-2"), UP),
        (Manual(Action.START_MACHINE, "start it"),),
    ]
    assert messages.problems(text) == ("etcd-2 ca", "etcd-2 lag", "etcd-2 no-answer", "etcd-2 unit")
    assert messages.in_status("the stack has no cluster yet") == []


@pytest.mark.parametrize(
    ("situation", "asked", "first"),
    [
        (Situation(frozenset({Operation.UPGRADE})), Operation.GROW, Action.UNDO_EDIT),
        *(
            (Situation(troubles=frozenset({trouble})), Operation.RESTART, first)
            for trouble, first in {
                Trouble.VOTER_AWAY: Action.START_MACHINE,
                Trouble.DISK_FULL: Action.FREE_DISK,
                Trouble.NOSPACE_HISTORY: None,
            }.items()
        ),
    ],
)
def test_words_of_the_table_are_understood(situation, asked, first):
    remedies = messages.in_error(f"error: no. Fix: {table.decide(situation, asked).remedy}")
    if first:
        assert remedies[0][0].action is first
    else:
        assert remedies[0][-1] == DEFRAG


def test_counter_is_raised_for_the_instance_that_is_named_last_before_it():
    text = "Diagnostics:\n etcd-1 is healthy, but etcd-2 has lost its data.\n Raise etcd_rejoin"
    assert messages.in_error(text) == [(Edit("etcd_rejoin", Change.RAISE, "etcd-2"), UP)]
