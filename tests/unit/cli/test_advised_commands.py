"""`etcd-cluster` advises its own commands, and they work as they are printed."""

import ast
import json
import re
import shlex
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from etcd_component.advice.message import ShownMessages
from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text
from etcd_component.cli import advised_commands, arguments, main, terminal
from etcd_component.cli.commands import status
from etcd_component.cli.engine.report import ProgressReport
from etcd_component.cli.progress import Progress
from etcd_component.cli.prompts import askpass
from etcd_component.command_lines.message_protocol import Request
from etcd_component.model import resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.resources.messages import display
from etcd_component.shared.diagnosis.network_causes import CUT_OFF
from etcd_component.ssh.client import WENT_AWAY
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.status.analysis import analyze
from etcd_component.status.results import StatusFinding
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.source_code import parsed, walk
from tests.unit.status.observations import members, plain_certificates

__all__ = ["plain_certificates"]


@pytest.fixture
def named_stack():
    with advised_commands.with_arguments("prod", asks_sudo=True):
        yield


def screen(capsys, severity, message, urn=""):
    report = ProgressReport(Progress(""), ShownMessages(), is_preview=False, stack="prod")
    event = {"severity": severity, "message": message, "urn": urn}
    report.read_event(json.dumps({"diagnosticEvent": event}))
    report.conclude(1, with_diff=False)
    return capsys.readouterr().out


@pytest.mark.parametrize("severity", ["info", "warning", "error"])
def test_a_message_of_the_users_program_stays(named_stack, capsys, severity):
    text = "run `pulumi destroy` in ../bastion"
    assert text in screen(capsys, severity, text)


@pytest.mark.parametrize(
    ("severity", "start"),
    [("info", ""), ("info", "warning: "), ("error", 'exit status 1: running "a": etcd-node: ')],
)
def test_the_advice_of_a_node_gets_the_stack(named_stack, capsys, severity, start):
    urn = f"urn:pulumi:prod::etcd::{resource_types.CLUSTER}$command:remote:Command::etcd-1-rollout"
    shown = screen(capsys, severity, f"{start}run `pulumi up`", urn)
    assert "run `etcd-cluster up prod -K`" in shown


@pytest.mark.parametrize(
    ("status", "stderr"), [(1, "etcd-node: see `etcd-cluster status`"), (255, WENT_AWAY)]
)
def test_the_advice_in_a_failed_call_gets_the_stack(named_stack, capsys, status, stderr):
    terminal.show(failure_reason(cluster(1).instances[0].node.login, status, stderr))
    assert "`etcd-cluster status prod -K`" in capsys.readouterr().out


def test_the_program_gives_all_commands_of_its_advice_one_stack(monkeypatch):
    text, warned = Text("{pulumi:state unprotect --all}, {pulumi:up}"), []
    monkeypatch.setattr("pulumi.warn", warned.append)
    assert str(display.run_error(text)) == "`pulumi state unprotect --all`, `pulumi up`"
    for name, value in Request("prod").environment().items():
        monkeypatch.setenv(name, value)
    display.warn(text)
    expected = "`pulumi state unprotect --all --stack prod`, `etcd-cluster up prod`"
    assert str(display.run_error(text)) == warned[0].split("\n")[0] == expected


def test_each_update_that_a_message_advises_becomes_a_valid_command(named_stack):
    texts = set()
    for file in Path(main.__file__).parents[1].rglob("*.py"):
        # That file has the input of a step, which must not change.
        if file.name != "release_0_1.py" and "pulumi" in (source := file.read_text()):
            nodes = walk(parsed(source))
            docstrings = {each.value for each in nodes if isinstance(each, ast.Expr)}
            texts |= {str(e.value) for e in {*nodes} - docstrings if isinstance(e, ast.Constant)}
    advice = [each for each in texts if re.search(r"(?s).pulumi (up|preview)\b", each)]
    assert advice
    for text in (each for each in advice if "the stack that created it" not in each):
        printed = advised_commands.render_node_output(text.replace("\\`", "`"))
        assert not re.search(r"pulumi (up|preview)\b", printed)
        for line in re.findall("`etcd-cluster ((?:up|preview).*?)`", printed):
            assert arguments.parse(shlex.split(line))


def test_plain_words_and_what_programs_read_stay(capsys):
    terminal.show("`pulumi up`")
    for write in terminal.verbatim, terminal.show, terminal.paragraphs:
        write(Text("{pulumi:up}"))
    assert capsys.readouterr().out == "`pulumi up`\n" * 2 + "`etcd-cluster up`\n" * 2


@pytest.fixture
def typed(monkeypatch, capsys):
    monkeypatch.setenv("PULUMI_STACK", "prod")
    monkeypatch.setattr("signal.signal", lambda *_: None)
    monkeypatch.setattr(askpass, "_ask_password", lambda: b"secret\n")

    def run(line):
        monkeypatch.setattr(sys, "argv", ["etcd-cluster", *line.split()])
        main.main()
        return "".join(capsys.readouterr())

    return run


@pytest.mark.parametrize("given", ["", " test -K"])
def test_an_error_repeats_the_arguments(typed, monkeypatch, given):
    def fail(*_, **__):
        raise ReportedError(Text("run {pulumi:up}"))

    monkeypatch.setattr(status, "status", fail)
    assert typed(f"status{given}") == f"status: run `etcd-cluster up{given}`\n"


def test_the_status_keeps_a_command_on_one_line_and_its_json_stays(typed, monkeypatch):
    remedy = Remedy("run {up}", up=UP)
    findings = tuple(StatusFinding(CUT_OFF, "a " * count, remedy) for count in range(25, 40))
    report = replace(analyze(members(3)), findings=findings)
    monkeypatch.setattr(status, "status", lambda *_, **__: [report])
    monkeypatch.setenv("COLUMNS", "80")
    lines = [line for line in typed("status test -K").splitlines() if "`" in line]
    assert lines[-1] == "Fix: run `etcd-cluster up test -K`."
    assert all("`etcd-cluster up test -K`" in line and len(line) <= 80 for line in lines)
    (found,) = json.loads(typed("status test -K --json"))["clusters"]
    assert found["fix"][0]["line"] == "pulumi up --stack test"
