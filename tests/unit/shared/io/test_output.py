"""The last line of a run, which proves that it completed."""

from __future__ import annotations

import pytest

from etcd_component.advice.text import Text
from etcd_component.remote_agent import command_line
from etcd_component.shared.io import output
from etcd_component.shared.machine.finding import MachineFinding, format_list


@pytest.mark.parametrize(
    ("message", "last_line"),
    [
        ("two are away:\n  - etcd-1: no answer", "- etcd-1: no answer"),
        ("a line\n", "a line"),
        ("x" * 5000, "x" * 4000),
        (" ", "done"),
    ],
)
def test_completion_marker_follows_last_line_of_output(
    message: str, last_line: str, capsys: pytest.CaptureFixture[str]
) -> None:
    output.say(message)
    output.prove("etcd-monitor", "serve")
    printed = capsys.readouterr().out
    assert printed.endswith(f"{last_line} [etcd-monitor serve done]\n")
    assert command_line.has_proof(printed)


@pytest.mark.parametrize(
    ("terms", "fix"),
    [("", "set etcd_data on its host"), ("arguments", "set `data` on its node")],
)
def test_all_output_is_in_the_terms_of_the_run(monkeypatch, capsys, terms, fix):
    monkeypatch.setattr(output, "_State", type("_State", (output._State,), {"lines": 0}))
    output.use_terms(terms)
    text = Text("{path}: set {etcd_data} on its {host}", path="etcd_backup")
    output.warn(text)
    output.print_json({"errors": [text]})
    with pytest.raises(output.Refusal) as refusal, output.refusing(ValueError, "a", text):
        raise ValueError(format_list([MachineFinding("b", text)]))
    output.conclude(str(refusal.value))
    printed, expected = capsys.readouterr(), f"etcd_backup: {fix}"
    assert printed.out == f'warning: {expected}\n{{"errors": ["{expected}"]}}\n'
    assert printed.err == f"a: \n  - b. Fix: {expected}.. {expected}\n"


def test_a_warning_is_one_line_even_after_the_limit_of_lines(monkeypatch, capsys):
    monkeypatch.setattr(output._State, "lines", 1000)
    for _ in range(500):
        output.warn("apt-get fails:\n  no lock\n")
    assert capsys.readouterr().out == "warning: apt-get fails: no lock\n" * 400
