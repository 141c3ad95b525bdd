"""`etcd-cluster` advises its own commands, and they work as they are printed."""

import ast
import json
import re
import shlex
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.cli import advised_commands, arguments, main, terminal
from etcd_component.cli.commands import status
from etcd_component.cli.prompts import askpass
from etcd_component.model.errors import ReportedError
from etcd_component.shared.diagnosis.network_causes import CUT_OFF
from etcd_component.status.analysis import analyze
from etcd_component.status.results import Finding
from tests.unit.helpers.source_code import parsed, walk
from tests.unit.status.observations import members, plain_certificates

__all__ = ["plain_certificates"]


def reworded(text):
    with advised_commands.with_arguments("acme/test", asks_sudo=True):
        once = advised_commands.reworded(text)
        assert advised_commands.reworded(once) == once
    return once


@pytest.mark.parametrize(
    ("written", "printed"),
    [
        ("pulumi up", "up acme/test -K"),
        ("pulumi preview", "preview acme/test -K"),
        ("pulumi destroy", "destroy acme/test -K"),
        ("pulumi up --stack other", "up other -K"),
        ("pulumi up --skip-preview", "up acme/test --skip-preview -K"),
        ("pulumi up --continue-on-error", "up acme/test -K -- --continue-on-error"),
        ("etcd-cluster defrag --cluster a", "defrag acme/test --cluster a -K"),
        ("etcd-cluster relogin other", "relogin other -K"),
        ("etcd-cluster migrate", "migrate acme/test"),
        ("etcd-cluster monitoring ./files", "monitoring acme/test ./files"),
        ("etcd-cluster client other pg ./pg", "client other pg ./pg"),
        ("etcd-cluster help restore", "help restore"),
    ],
)
def test_advice_has_the_stack_and_the_password_of_this_run(written, printed):
    assert reworded(f"run `{written}` again") == f"run `etcd-cluster {printed}` again"
    assert arguments.parse(printed.split())


@pytest.mark.parametrize(
    "text", ["`pulumi destroy --run-program`", "`pulumi cancel`", "`pulumi update`", "  pulumi up"]
)
def test_what_only_pulumi_can_do_stays(text):
    assert reworded(text) == text


@pytest.mark.parametrize(
    "text",
    [
        "the last `{} up` ended",
        "Run `{} up` with the stack that created it",
        "In the stack that created it, run `etcd-cluster migrate` and then `{} up`",
    ],
)
def test_another_run_gets_no_arguments_of_this_one(text):
    assert reworded(text.format("pulumi")) == text.format("etcd-cluster")
    assert reworded(text + "; or run `pulumi up`").endswith(" up acme/test -K`")


def test_each_update_that_a_message_advises_becomes_a_valid_command():
    texts = set()
    for file in Path(main.__file__).parents[1].rglob("*.py"):
        # That file has the input of a step, which must not change.
        if file.name != "release_0_1.py" and "pulumi" in (source := file.read_text()):
            nodes = walk(parsed(source))
            docstrings = {each.value for each in nodes if isinstance(each, ast.Expr)}
            texts |= {str(e.value) for e in {*nodes} - docstrings if isinstance(e, ast.Constant)}
    advice = [each for each in texts if re.search(r"(?s).pulumi (up|preview)\b", each)]
    assert advice
    for text in advice:
        printed = reworded(text.replace("\\`", "`"))
        assert not re.search(r"pulumi (up|preview)\b", printed)
        for line in re.findall("`etcd-cluster ((?:up|preview).*?)`", printed):
            assert arguments.parse(shlex.split(line))


def test_files_and_what_programs_read_stay(capsys):
    for write in terminal.verbatim, terminal.quote, terminal.show, terminal.paragraphs:
        write("`pulumi up`")
    assert capsys.readouterr().out == "`pulumi up`\n" * 2 + "`etcd-cluster up`\n" * 2


@pytest.fixture
def typed(monkeypatch, capsys):
    monkeypatch.setenv("PULUMI_STACK", "prod")
    monkeypatch.setattr("signal.signal", lambda *_: None)
    monkeypatch.setattr(askpass, "_asked", lambda: b"secret\n")

    def run(line):
        monkeypatch.setattr(sys, "argv", ["etcd-cluster", *line.split()])
        main.main()
        return "".join(capsys.readouterr())

    return run


@pytest.mark.parametrize("given", ["", " test -K"])
def test_an_error_repeats_the_arguments(typed, monkeypatch, given):
    def fail(*_, **__):
        raise ReportedError("run `pulumi up`")

    monkeypatch.setattr(status, "status", fail)
    assert typed(f"status{given}") == f"status: run `etcd-cluster up{given}`\n"


def test_the_status_keeps_a_command_on_one_line_and_its_json_stays(typed, monkeypatch):
    remedy = Remedy("run {up}", up=UP)
    findings = tuple(Finding(CUT_OFF, "a " * count, remedy) for count in range(25, 40))
    report = replace(analyze(members(3)), findings=findings)
    monkeypatch.setattr(status, "status", lambda *_, **__: [report])
    monkeypatch.setenv("COLUMNS", "80")
    lines = [line for line in typed("status test -K").splitlines() if "`" in line]
    assert lines[-1] == "Fix: run `etcd-cluster up test -K`."
    assert all("`etcd-cluster up test -K`" in line and len(line) <= 80 for line in lines)
    (cluster,) = json.loads(typed("status test -K --json"))["clusters"]
    assert cluster["fix"][0]["line"] == "pulumi up --stack test"
