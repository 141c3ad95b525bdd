"""Remedies are read from the status and from errors."""

import json

import pytest

from dev.pairs import messages
from etcd_component.advice.remedy import DEFRAG, UP, Action, Edit, EditKind
from etcd_component.etcd_api.minors import SUPPORTED
from etcd_component.shared.machine.finding import format_sentences
from etcd_component.shared.members import version
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Situation, Trouble


def test_only_the_definite_steps_of_the_closing_fix_are_read():
    edit = {"kind": "edit", "parameter": "etcd_repair", "change": "set", "value": 1}
    look = {"kind": "manual", "action": "look", "words": "read the journal", "instance": ""}
    defrag = {"kind": "command", "line": DEFRAG.line, "instance": ""}
    findings = [
        {"key": key, "member": "etcd-2", "note": key == "drop-in", "steps": [defrag]}
        for key in ("unit", "drop-in")
    ]
    fix = [look, edit | {"instance": "etcd-2"}]
    text = json.dumps({"clusters": [{"findings": findings, "fix": fix}]})

    assert messages.closing_fix(text) == (Edit("etcd_repair", 1, "etcd-2"),)
    assert messages.problems(text) == ("etcd-2 unit",)
    assert messages.closing_fix("the stack has no cluster yet") == ()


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
    error = f"error: no. Fix: {table.decide(situation, asked).remedy}"
    remedy = messages.correction(error) or messages.cure(error)
    if first:
        assert remedy[0].action is first
    else:
        assert remedy[-1] == DEFRAG


def test_counter_is_raised_for_the_instance_that_is_named_last_before_it():
    error = "etcd-1 is healthy, but etcd-2 has lost its data. Raise etcd_rejoin"
    assert messages.cure(error) == (Edit("etcd_rejoin", EditKind.RAISE, "etcd-2"), UP)


@pytest.mark.parametrize(
    ("step", "first"),
    [("lost", Edit("etcd_lost", EditKind.DELETE, "etcd-4")), ("former", messages.UNDO)],
)
def test_member_that_is_not_lost_gets_the_way_that_fits_the_edit(step, first):
    error = f"(etcd-4-{step}): etcd-4 answers. Delete etcd_lost from its host, or restore its line"
    assert messages.correction(error) == (first, UP)


def test_warnings_are_no_part_of_a_refusal():
    text = "Diagnostics:\n  warning: or\n    undo this edit\n  error: no\n    reason\n"
    assert messages.errors_of(text) == "error: no reason"


@pytest.mark.parametrize(
    ("error", "release"),
    [
        (format_sentences(version.skip_objection("3.7", "3.5")), SUPPORTED["3.6"].tested_release),
        (version.restore_objection("etcd-1", "3.6.14", "3.5.35"), "3.6.14"),
    ],
)
def test_refused_version_is_replaced_by_the_one_that_the_refusal_names(error, release):
    assert messages.correction(error) == (Edit("etcd_version", release), UP)


def test_revoked_serials_are_taken_from_the_refusal():
    error = (
        'certificates that it has revoked would be accepted again; add "1a", "2b" to etcd_revoked'
    )
    assert messages.correction(error) == (Edit("etcd_revoked", ("1a", "2b")), UP)


def test_way_of_several_updates_is_read_in_order():
    error = (
        "set etcd_ca_trusted: [1, 2] and etcd_ca_signing: 1, and run `pulumi up`; then repeat this"
        " edit, without etcd_ca_trusted and etcd_ca_signing, and run `pulumi up`"
    )
    assert messages.correction(error) == (
        *(Edit("etcd_ca_trusted", (1, 2)), Edit("etcd_ca_signing", 1), UP),
        *(Edit("etcd_ca_trusted", EditKind.DELETE), Edit("etcd_ca_signing", EditKind.DELETE), UP),
    )
