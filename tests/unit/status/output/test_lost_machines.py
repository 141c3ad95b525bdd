"""After the fix for a silent machine, the status has the section and the lines for its loss."""

from dataclasses import replace

import pytest

from etcd_component.shared.operations.operations import Operation
from etcd_component.status.analysis import analyze
from etcd_component.status.output import formats
from tests.unit.status.observations import (
    NO_LEADER,
    booted,
    during,
    members,
    off,
    plain_certificates,
    silent,
    with_facts,
    with_status,
)

__all__ = ["plain_certificates"]

FROM_SURVIVOR = "`etcd-cluster help restore/the-quorum-is-lost-for-good`"


def after_the_fix(seen):
    """The sentence, and the lines to paste."""
    text = formats.as_text([replace(analyze(seen), stack="prod")], width=1000, colour=False)
    print(text)
    words, *lines = text.partition("\nFix:")[2].partition("\nOnly if ")[2].splitlines() or [""]
    return words, [each.strip() for each in lines if each]


def gone(seen, *seqs):
    for seq in seqs:
        seen = with_status(off(seen, seq), seq, error="timed out", reached=False)
    return seen


def test_a_lost_quorum_gets_its_section_and_the_whole_edit():
    seen = with_status(gone(members(3), 1, 2), 3, **NO_LEADER)
    words, lines = after_the_fix(replace(seen, cluster=replace(seen.cluster, restored=4)))
    assert FROM_SURVIVOR in words
    assert "`pulumi up --stack prod`" in words
    assert "one that is only cut off may still serve Patroni" in words
    assert "etcd_restore among the cluster's variables" in words
    assert lines == [
        "10.10.10.10: { etcd_seq: 1, etcd_lost: true }",
        "10.10.10.11: { etcd_seq: 2, etcd_lost: true }",
        "etcd_restore: { from: etcd-3, number: 5 }",
    ]


def test_the_survivor_with_the_newest_data_is_the_source():
    seen = with_status(gone(members(5), 1, 2, 3), 4, **NO_LEADER, revision=7)
    _, lines = after_the_fix(with_status(seen, 5, **NO_LEADER, revision=8))
    assert lines[-1] == "etcd_restore: { from: etcd-5, number: 1 }"


def test_the_number_is_above_any_that_a_node_has_used():
    """The state may be older than the last restore."""
    seen = with_facts(with_status(gone(members(3), 1, 2), 3, **NO_LEADER), 3, restored=2)
    assert after_the_fix(seen)[1][-1] == "etcd_restore: { from: etcd-3, number: 3 }"


def test_no_source_is_named_beside_a_survivor_whose_data_may_be_newer():
    seen = with_status(gone(members(5), 1, 2, 3), 4, **NO_LEADER, revision=7)
    words, lines = after_the_fix(with_facts(silent(seen, 5), 5, unit="inactive"))
    assert FROM_SURVIVOR in words
    assert not lines


def test_the_only_survivor_need_not_answer():
    _, lines = after_the_fix(booted(gone(members(3), 1, 2), 3))
    assert lines[-1] == "etcd_restore: { from: etcd-3, number: 1 }"


@pytest.mark.parametrize("damage", [{"crash": "panic", "crash_kind": "data"}, {"stage": "lost"}])
def test_unusable_data_is_no_source(damage):
    seen = with_facts(silent(gone(members(3), 1, 2), 3), 3, unit="failed", **damage)
    assert not after_the_fix(seen)[1]


def test_no_restore_is_offered_if_the_survivors_are_a_majority():
    seen = with_status(with_status(gone(members(3), 1), 2, **NO_LEADER), 3, **NO_LEADER)
    words, lines = after_the_fix(seen)
    assert words
    assert not lines


def test_no_edit_is_offered_if_no_machine_answers():
    """The fault may be in the network of this machine."""
    words, lines = after_the_fix(gone(members(3), 1, 2, 3))
    assert "`etcd-cluster help restore/all-machines-are-gone`" in words
    assert not lines


def test_no_edit_is_offered_during_a_restore():
    seen = during(members(3), Operation.RESTORE, 1)
    assert not after_the_fix(with_status(gone(seen, 1, 2), 3, **NO_LEADER))[1]


def test_one_dead_machine_gets_its_line_and_no_restore():
    words, lines = after_the_fix(gone(members(3), 3))
    assert "help dead-machine/replace-a-machine-that-will-never-come-back`" in words
    assert lines == ["10.10.10.12: { etcd_seq: 3, etcd_lost: true }"]
