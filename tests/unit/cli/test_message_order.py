"""The fields of a message, and never its words, decide whether and where it is printed."""

from dataclasses import replace

import pytest

from etcd_component.advice.message import DELIVERED, MEMBER_DOWN, Message, Rank, ShownMessages
from etcd_component.cli.engine.messages import Messages
from etcd_component.command_lines.message_protocol import decode, encode

DOWN = Message("etcd-2 is down", remedy="start it", code=MEMBER_DOWN, subjects=("etcd-2",))
UNCHECKED = replace(DOWN, text="a split brain is not ruled out", remedy="")
RESUME = Message("resume it", rank=Rank.URGENT, afterwards="resume it")


@pytest.fixture
def update(capsys):
    """Give a function that returns the lines of an update before its last step, and at its end."""

    def run(*messages, previewed=(), has_succeeded=True):
        shown = ShownMessages()
        for is_preview, found in (True, previewed), (False, messages):
            screen = Messages(shown, is_preview=is_preview)
            for each in found:
                screen.add(decode(encode(each), Rank.NOTE))
            screen.before_step()
            closing = screen.closing_lines(has_succeeded=has_succeeded)
        texts = capsys.readouterr().out, closing
        return [text.replace("warning: ", "").splitlines() for text in texts]

    return run


def test_an_update_closes_with_its_open_warnings_and_the_worst_is_last(update):
    early, closing = update(
        Message("Patroni is locked out", rank=Rank.URGENT),
        Message("it does not demote"),
        Message("no backups", rank=Rank.MINOR),
        Message("a detail", rank=Rank.NOTE),
    )
    assert {"no backups", "a detail"} <= {*early}
    assert closing == ["it does not demote", "Patroni is locked out"]


def test_a_changed_primary_comes_after_other_warnings(update):
    changed = Message("another primary", rank=Rank.URGENT, is_summary=True)
    assert update(changed, DOWN)[1] == [str(DOWN), "another primary"]


@pytest.mark.parametrize("direction", [1, -1])
def test_the_members_summary_precedes_that_of_a_parallel_delivery(direction):
    note = Message("", rank=Rank.NOTE, is_summary=True)
    parallel = (
        replace(note, text="etcd-4 leaves", afterwards="etcd-4 left"),
        replace(note, text="delivered", code=DELIVERED),
    )
    first, last = (replace(note, text=text) for text in ("first", "same primary"))
    screen = Messages(ShownMessages(), is_preview=False)
    for each in (first, *parallel[::direction], last):
        screen.add(decode(encode(each), Rank.NOTE))
    lines = screen.summary(has_succeeded=True).splitlines()
    assert lines == ["first", "etcd-4 left", "delivered", "same primary"]


@pytest.mark.parametrize("found", [(DOWN, UNCHECKED), (UNCHECKED, DOWN)])
def test_one_cause_is_one_warning_and_keeps_its_remedy(update, found):
    drift = replace(DOWN, text="its unit is inactive", subjects=("etcd-2", "etcd-3"))
    assert update(*found, previewed=[drift]) == [[], ["etcd-2 is down; start it"]]


@pytest.mark.parametrize(
    "difference",
    [{"subjects": ("etcd-2", "etcd-3")}, {"subjects": ()}, {"code": "full"}, {"rank": Rank.URGENT}],
)
def test_another_subject_code_or_a_higher_rank_is_no_repeat(update, difference):
    assert update(replace(UNCHECKED, **difference), previewed=[DOWN])[0] == [str(UNCHECKED)]


@pytest.mark.parametrize("previewed", ["a-1 lacks 10.0.0.12", "b-a-1 lacks 10.0.0.1"])
def test_a_similar_warning_is_another_one(update, previewed):
    early, _ = update(Message("a-1 lacks 10.0.0.1"), previewed=[Message(previewed)])
    assert early == ["a-1 lacks 10.0.0.1"]


def test_what_the_summary_of_the_preview_has_announced_is_not_repeated(update):
    leaves = Message("a-3 leaves", code="removal", subjects=("a",), rank=Rank.MINOR)
    summary = replace(leaves, text="a-4 joins. Then a-3 leaves", is_summary=True)
    assert update(leaves, previewed=[summary]) == [[], []]


@pytest.mark.parametrize("has_succeeded", [True, False])
@pytest.mark.parametrize("previewed", [(), (DOWN,), (RESUME,)])
def test_remaining_steps_come_last_even_if_they_were_printed(update, previewed, has_succeeded):
    doubt = Message("no renewal", rank=Rank.URGENT, is_summary=True)
    early, closing = update(RESUME, DOWN, doubt, previewed=previewed, has_succeeded=has_succeeded)
    assert closing[-1] == "resume it"
    assert ("resume it" in early) == (not previewed)


def test_a_message_passes_whole_even_if_it_quotes_an_encoded_one():
    sent = replace(DOWN, details=(encode(RESUME), "é"), afterwards="")
    assert decode(encode(sent), Rank.NOTE) == sent


def test_a_secret_false_damages_no_message():
    assert decode(encode(DOWN).replace("false", "[secret]"), Rank.NOTE) == DOWN


@pytest.mark.parametrize("secret", ["text", "null", "details"])
def test_the_sentence_survives_when_pulumi_masks_a_part_of_the_fields(secret):
    assert decode(encode(DOWN).replace(secret, "[secret]"), Rank.WARNING) == Message(str(DOWN))
