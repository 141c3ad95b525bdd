"""A remedy is one kind of value, and only a remedy has steps."""

import ast
import copy

import pytest

from etcd_component.advice.remedy import DEFRAG, UP, Action, Edit, Remedy, by_hand, steps
from etcd_component.advice.text import Text, capitalise, render_for_arguments
from etcd_component.shared.diagnosis.finding_type import FindingType, Section
from etcd_component.status.results import StatusFinding
from tests.unit.helpers.source_code import called, faults, sources, walk

REPAIR = Remedy("set {repair}", repair=Edit("etcd_repair", 2, "etcd-1"), up=UP)
CHOOSE = by_hand(Action.DECIDE, Text("choose its {host}"))


def test_an_alternative_adds_words_but_no_steps():
    both = REPAIR.with_alternatives(Remedy("or run {defrag}", defrag=DEFRAG))
    assert render_for_arguments(both) == "set `repair=2`; or run `etcd-cluster defrag`"
    assert both.steps == REPAIR.steps


def test_a_decision_is_a_step_that_no_program_can_follow():
    assert [step.action for step in CHOOSE.steps] == [Action.DECIDE]
    assert CHOOSE.definite_steps == ()
    assert render_for_arguments(CHOOSE) == "choose its node"


def test_copies_and_sentences_keep_the_steps():
    copied = copy.deepcopy(REPAIR.as_partial())
    assert (copied.steps, copied.is_partial) == (REPAIR.steps, True)
    assert steps("It is down. " + capitalise(REPAIR)) == REPAIR.steps


@pytest.mark.parametrize(
    ("remedy", "kind"),
    [
        (REPAIR, "repair"),
        (REPAIR.with_alternatives(CHOOSE), "repair"),
        (REPAIR.as_partial().with_alternatives(CHOOSE), "manual"),
        (Remedy("", rejoin=Edit("etcd_rejoin", 1), up=UP), "rejoin"),
        (Remedy("", quota=Edit("etcd_quota", "1GiB"), up=UP), "manual"),
        (Remedy("", up=UP), "up"),
        (CHOOSE, "manual"),
    ],
)
def test_the_kind_of_a_finding_follows_from_its_remedy(remedy, kind):
    assert StatusFinding(FindingType("key", Section.OTHER, ""), "problem", remedy).kind == kind


def test_a_remedy_with_more_words_is_a_remedy():
    longer = REPAIR.as_partial() + " in /srv/{a}"
    assert longer == f"{REPAIR} in /srv/{{a}}"
    assert (longer.steps, longer.is_partial) == (REPAIR.steps, True)


def other_forms(tree):
    """Steps outside a remedy, and remedies that are only prose."""
    for node in walk(tree):
        if called(node) == "Remedy" and not node.keywords and ast.unparse(node) != "Remedy('')":
            yield node, "this remedy has no step; use by_hand"
        for keyword in node.keywords if called(node) == "Text" else ():
            name = called(keyword.value) or ast.unparse(keyword.value).removeprefix("remedy.")
            if name in {"Edit", "Command", "Manual", "UP", "DEFRAG", "DESTROY"}:
                yield node, f"the step {keyword.arg} belongs into a Remedy"


def test_only_remedies_have_steps():
    assert faults(other_forms, sources()) == []


@pytest.mark.parametrize("code", ['Text("run {up}", up=UP)', 'Remedy("run `pulumi up`")'])
def test_another_form_is_found(code):
    assert len([*other_forms(ast.parse(code))]) == 1
