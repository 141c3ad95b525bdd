"""Text from a node stays text: one filter, at each place that prints."""

import json
import re
import sys
from pathlib import Path

import pulumi
import pytest

from etcd_component.advice.text import Text, render_for_arguments
from etcd_component.agent.preflight import leftovers
from etcd_component.agent.system import process, systemd
from etcd_component.cli import main, terminal
from etcd_component.cli.commands.inspect import inventory_text
from etcd_component.model.errors import ReportedError
from etcd_component.resources.messages import display
from etcd_component.shared.io import output
from etcd_component.shared.io.printable import printable, printable_message
from etcd_component.shared.protocol.result import Result
from etcd_component.ssh import Login
from etcd_component.ssh.diagnosis.command_failures import failure_reason
from etcd_component.state import results
from tests.unit.helpers.nodes.hostile_text import ESCAPED, HOSTILE, IMITATIONS

PACKAGE = Path(__file__).parents[2] / "etcd_component"


def assert_is_text(printed):
    assert r"\x1b[2J" in printed
    assert printed.replace("\n", "").isprintable()
    assert "<{%" not in printed
    assert {line.strip() for line in printed.split("\n")}.isdisjoint(IMITATIONS)


@pytest.fixture(autouse=True)
def _new_run(monkeypatch):
    monkeypatch.setattr(output._State, "lines", 0)
    monkeypatch.setattr(output._State, "last", "")


@pytest.mark.parametrize(("text", "shown"), ESCAPED.items(), ids=ESCAPED.values())
def test_codes_are_shown_as_escapes(text, shown):
    assert printable(text) == printable_message(text) == shown


def test_ordinary_text_stays():
    text = "Größe 節点 …\tC:\\x\n  - it is full. Fix: free space\n"
    assert printable_message(text) == printable_message(text.replace("\n", "\r\n")) == text


@pytest.mark.parametrize("line", IMITATIONS)
def test_an_imitation_is_marked_as_a_quotation(line):
    assert printable_message(f"{line}\n  {line}") == f"> {line}\n  > {line}"
    assert printable(f"name\n{line}") == rf"name\n{line}"


def test_what_the_agent_has_filtered_passes_the_program_unchanged():
    assert printable_message(printable_message(HOSTILE)) == printable_message(HOSTILE)


@pytest.mark.parametrize(
    "show", [output.say, output.warn, output.complain, terminal.show, terminal.say]
)
def test_the_agent_and_the_command_line_print_text(show, capsys):
    show(HOSTILE)
    assert_is_text("".join(capsys.readouterr()))


def test_a_name_cannot_start_a_line_of_the_agent(capsys):
    output.say("leader  a\nto do   erase it")
    assert capsys.readouterr().out == "leader  a\n  to do   erase it\n"


def test_a_failed_step_quotes_the_journal_as_text(monkeypatch, capsys):
    record = json.dumps({"level": "fatal", "msg": HOSTILE})
    monkeypatch.setattr(systemd, "run", lambda *_, **__: process.Done(0, record, ""))
    output.conclude("etcd does not start", systemd.journal_tail("etcd"))
    assert_is_text(capsys.readouterr().err)


@pytest.mark.parametrize("last", [*IMITATIONS, "\x1b[2J\rx"])
@pytest.mark.parametrize("result", [None, Result(serves=HOSTILE)])
def test_a_result_is_neither_forged_nor_changed(last, result, capsys):
    output.say(f"{HOSTILE}\n{last}")
    output.say(last)
    output.prove("etcd-node", "rollout", result.encode() if result else "")
    printed = capsys.readouterr().out
    assert_is_text(printed)
    assert results.decode(printed) == result


def test_what_programs_read_stays(capsys):
    output.print_json({"name": HOSTILE})
    assert json.loads(capsys.readouterr().out) == {"name": HOSTILE}
    terminal.verbatim("export ETCDCTL_PASSWORD='<{%'")
    assert capsys.readouterr().out == "export ETCDCTL_PASSWORD='<{%'\n"


def test_an_error_of_the_command_line_quotes_a_banner_as_text(monkeypatch, capsys):
    def fail(**_):
        raise ReportedError(failure_reason(Login("node", 22, "root"), 1, "", "".join(ESCAPED)))

    monkeypatch.setattr("etcd_component.cli.commands.status.run", fail)
    monkeypatch.setattr("signal.signal", lambda *_: None)
    monkeypatch.setattr(sys, "argv", ["etcd-cluster", "status", "prod"])
    assert main.main() != 0
    assert_is_text(capsys.readouterr().err)


@pytest.mark.parametrize("directory", ["/etc/etcd.service.d", "/usr/lib/service.d"])
def test_a_file_name_is_one_word_of_an_advised_command(directory):
    (command,) = leftovers._removal_remedy(
        Path(directory, "a $(b).conf"), "etcd.service", "etcd-1"
    ).steps
    assert re.search(r"'[\w/.]*a \$\(b\)\.conf';", command.line)


def test_comments_of_a_proposed_inventory_are_text():
    assert_is_text(inventory_text._as_comment(HOSTILE))


@pytest.mark.parametrize("show", [display.info, display.progress, display.warn])
def test_pulumi_gets_text(show, monkeypatch):
    shown = []
    for level in ("info", "warn"):
        monkeypatch.setattr(pulumi, level, lambda text, **_: shown.append(text))
    show(HOSTILE)
    assert_is_text(*shown)


def test_an_error_of_the_program_is_text_in_both_vocabularies():
    text = str(display.run_error(Text("set {etcd_lost:true}: {said}", said=HOSTILE)))
    assert_is_text(text)
    assert_is_text(render_for_arguments(text))
    assert "lost=True" in render_for_arguments(text)


@pytest.fixture(scope="module")
def having():
    """The source files that match a pattern."""
    sources = {str(file.relative_to(PACKAGE)): file.read_text() for file in PACKAGE.rglob("*.py")}
    return lambda pattern: {name for name, text in sources.items() if re.search(pattern, text)}


def test_nothing_prints_past_the_filter(having):
    assert having(r" print\(|sys\.std(out|err)(\.buffer)?\.write|os\.write\([12]") == {
        "shared/io/output.py",
        "cli/terminal.py",
        # These call the filter themselves.
        "agent/runtime/frame.py",
        "agent/monitor/targets.py",
        # These run before the agent is on the machine.
        "agent/first_contact/loader.py",
        "agent/first_contact/login.py",
        "agent/first_contact/program.py",
        # These write for a program.
        "agent/report/metrics.py",
        "agent/first_contact/relay.py",
        "agent/first_contact/uploads.py",
        "resources/provider.py",
        "ssh/trust/host_keys.py",
    }
    assert having(r"terminal\.pass_on\(") == {"cli/engine/process.py"}  # Pulumi's own display.
    assert having(r"(?<!def )\bverbatim\(") - {"cli/arguments.py"} == {
        f"cli/commands/{name}.py"
        for name in (
            "checksums",
            "completion",
            "etcdctl",
            "help",
            "inspect/__init__",
            "outputs",
            "status",
        )
    }
    assert having(r"pulumi\.(log|info|warn|error)\b|RunError\(") == {
        "resources/components/entry_point.py",  # It shows the error that `display` has made.
        "resources/messages/display.py",
    }


def test_no_message_of_ours_looks_like_an_imitation(having):
    assert having(r"\\n *Fix:") == set()
