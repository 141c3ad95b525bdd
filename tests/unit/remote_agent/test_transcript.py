"""The reader understands what the agent's `output` writes."""

import pytest

from etcd_component.advice.message import MEMBER_DOWN, Message, Rank, ShownMessages
from etcd_component.remote_agent import transcript
from etcd_component.shared.io import output
from etcd_component.shared.protocol.result import Result
from etcd_component.state import results


@pytest.fixture
def lines(capsys):
    output.use_annotations(enabled=True)
    output.warn("locked out", is_urgent=True)
    output.warn("does not demote")
    output.warn("no answer", down=("a-2", "a-3"))
    output.prove("etcd-node", "join", Result(run="1").encode())
    return capsys.readouterr().out.split("\n")


def test_a_warning_has_its_rank_and_cause_in_the_output_and_in_the_journal(lines):
    for source in lines, "\n".join(output.annotated_warnings()).split("\n"):
        assert [*transcript.warnings("a-1-member", source)] == [
            Message("a-1: locked out", rank=Rank.URGENT),
            Message("a-1: does not demote"),
            Message("a-1: no answer", code=MEMBER_DOWN, subjects=("a-2", "a-3")),
        ]


def test_silent_members_are_a_repeat_only_if_all_were_named(lines):
    *_, silent = transcript.warnings("a-1-member", lines)
    shown = ShownMessages()
    for name in "a-2", "a-3":
        assert silent not in shown
        shown.add(Message(f"{name} is down", code=MEMBER_DOWN, subjects=(name,)))
    assert silent in shown


def test_the_readers_of_results_skip_annotations(lines):
    stdout = "\n".join(lines)
    assert results.decode(stdout) == Result(run="1")
    assert results.messages(stdout) == transcript.for_people(lines) == [*output.warnings()]


@pytest.mark.parametrize("rest", ['{"urg', "1}", "{}}"])
def test_a_warning_with_a_damaged_annotation_is_still_shown(rest):
    lines = [output.ANNOTATION + rest, "warning: b"]
    assert [*transcript.warnings("a-1-tls", lines)] == [Message("a-1: b")]


def test_a_person_on_the_node_sees_no_annotation(capsys):
    output.warn("b", is_urgent=True)
    assert capsys.readouterr().out == "warning: b\n"


def test_progress_is_dropped_with_its_details(capsys, monkeypatch):
    monkeypatch.setattr(output._State, "lines", 0)
    output.progress("waiting\nfor:")
    output.say("  - a-2")
    output.say("joined")
    assert transcript.without_progress(capsys.readouterr().out.splitlines()) == ["joined"]


@pytest.mark.parametrize(
    ("line", "origin"),
    [("a-1: b", ""), ("a-2 was removed", ""), ("a-3 is down", "a-2: "), ("disk-1: full", "a-2: ")],
)
def test_a_line_has_one_origin(line, origin):
    assert transcript.prefix_subject("a-2-lost", line) == origin + line
