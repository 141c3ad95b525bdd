"""Codes of messages, and the helper by which tests compare them."""

import copy
import re
from collections import Counter

import pytest

from etcd_component.advice.codes import Coded, code_of
from etcd_component.advice.message import Message
from etcd_component.advice.text import Text, capitalise, join, render_for_arguments
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.operations import table
from etcd_component.shared.operations.operations import Operation, Trouble
from etcd_component.shared.operations.verdict import RefuseVerdict
from tests.unit.helpers import codes
from tests.unit.helpers.codes import Code, declared_codes, refuses

GONE = Coded("gone", "{name} is gone; set {etcd_lost:true}", name="etcd-2")


@pytest.fixture
def declared(monkeypatch):
    monkeypatch.setattr(codes, "declared_codes", lambda: ["gone", "other"])


def test_a_code_is_not_printed_in_either_vocabulary():
    plain = Text(GONE.template, name="etcd-2")
    assert (str(GONE), render_for_arguments(GONE)) == (plain, render_for_arguments(plain))


@pytest.mark.parametrize(
    "message", [GONE, "now " + GONE + ".", join("; ", ["a", GONE]), capitalise(GONE)]
)
def test_a_code_stays_when_words_are_added(message):
    assert code_of(message) == code_of(copy.deepcopy(message)) == "gone"


def test_every_kind_of_refusal_has_the_code_of_its_message():
    assert (
        Message.refusal("etcd", GONE).code
        == Refusal(GONE).code
        == RefuseVerdict(GONE).code
        == "gone"
    )
    assert Message.refusal("etcd", "plain words").code == ""


def test_each_code_names_one_message_in_words_that_a_search_finds():
    assert [code for code, count in Counter(declared_codes()).items() if count > 1] == []
    assert [
        code for code in declared_codes() if not re.fullmatch(r"[a-z0-9]+(-[a-z0-9]+)*", code)
    ] == []


@pytest.mark.usefixtures("declared")
@pytest.mark.parametrize(
    "subject", [GONE, Message.refusal("etcd", GONE), RefuseVerdict(GONE), Refusal(GONE)]
)
def test_a_comparison_needs_the_code_and_each_named_value(subject):
    assert subject == Code("gone") == subject == Code("gone", name="etcd-2")
    assert subject != Code("other")
    assert subject != Code("gone", name="etcd-3")


@pytest.mark.usefixtures("declared")
def test_a_comparison_with_an_unknown_code_or_another_refusal_fails():
    with pytest.raises(AssertionError, match="no message has the code"):
        Code("gnoe")
    with pytest.raises(AssertionError), refuses("other"):
        raise Refusal(GONE)


@pytest.mark.usefixtures("declared")
def test_a_comparison_with_a_value_that_the_message_lacks_fails():
    with pytest.raises(AssertionError, match="does not have the values"):
        assert RefuseVerdict(GONE) != Code("gone", nmae="etcd-2")


@pytest.mark.usefixtures("declared")
def test_a_comparison_with_words_needs_them_too():
    assert Code("gone").saying("is gone", "; set") == GONE != Code("gone").saying("is gone", "back")
    assert Code("gone").worded(f"{GONE}") == GONE != Code("gone").worded("etcd-2 is gone")


def test_a_refusal_by_the_table_has_the_name_of_its_row_as_its_code():
    decision = table.decide_in_trouble(Operation.RESTART, {Trouble.DISK_FULL})
    assert (
        code_of(decision.append_rule("no"))
        == code_of(decision.finding("no").problem)
        == "data-disk-full"
    )
