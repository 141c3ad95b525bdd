"""A command whose reader has left, as `head` does, finishes its work and keeps its exit status."""

import errno
import os
import re
import subprocess
import sys
from unittest import mock

import pytest

from etcd_component.cli import main
from etcd_component.cli.commands import status
from tests.unit.helpers.source_code import PACKAGE

PULUMI = """#!/bin/sh
case $1 in
  up | preview) for number in 1 2 3; do echo "out $number"; echo "err $number" >&2; done
    echo "$1" >>finished; exit "$STATUS" ;;
  stack) echo '{"deployment": {}}' ;;
  config) echo '{}' ;;
esac
"""
"""Like Pulumi, a shell dies of SIGPIPE when it writes into a closed pipe."""
COMMAND = "-m", "etcd_component"


@pytest.fixture
def run(tmp_path):
    """Run Python with some of its streams on a pipe that has no reader."""
    (tmp_path / "pulumi").write_text(PULUMI)
    (tmp_path / "pulumi").chmod(0o755)
    (tmp_path / "Pulumi.yaml").write_text("name: etcd\nruntime: python\n")
    reader, writer = os.pipe()
    os.close(reader)

    def with_closed(closed, *words, status=0, **streams):
        variables = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "STATUS": str(status)}
        variables |= {"PYTHONPATH": str(PACKAGE.parent), "PYTHONUNBUFFERED": ""}
        streams = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams}
        return subprocess.run(
            [sys.executable, *words],
            cwd=tmp_path,
            env=os.environ | variables,
            input="y\n",
            text=True,
            check=False,
            **streams | dict.fromkeys(closed.split(), writer),
        )

    yield with_closed
    os.close(writer)


@pytest.mark.parametrize(
    ("closed", "options", "status"),
    [
        ("stdout", "", 0),
        ("stderr", "-v", 0),
        ("stdout stderr", "--skip-preview", 7),
        # With this option, Pulumi has its own display.
        ("stdout", "-- --show-sames", 0),
        ("stderr", "-- --show-sames", 7),
        ("stdout stderr", "-- --show-sames", 0),
    ],
)
def test_an_update_runs_to_its_end(run, tmp_path, closed, options, status):
    done = run(closed, *COMMAND, "up", "a/b/prod", "--yes", *options.split(), status=status)
    assert done.returncode == status
    assert "Error" not in (done.stderr or "")
    assert (tmp_path / "finished").read_text().endswith("up\n")
    if closed == "stderr":
        assert "out 3" in done.stdout


def test_the_two_streams_of_pulumis_display_keep_their_order_in_one_pipe(run):
    done = run("", *COMMAND, "preview", "a/b/prod", "--", "--show-sames", stderr=subprocess.STDOUT)
    assert "out 1\nerr 1\nout 2\nerr 2\nout 3\nerr 3\n" in done.stdout


@pytest.mark.parametrize(
    "line", ["--help", "--version", "up --no-such-flag", "help state", "backup a/b/prod"]
)
def test_other_commands_have_their_usual_exit_status(run, line):
    usual, cut = (run(closed, *COMMAND, *line.split()) for closed in ("", "stdout stderr"))
    assert usual.stdout + usual.stderr
    assert cut.returncode == usual.returncode


@pytest.mark.parametrize("before", ["", "terminal.say('This erases all data.')"])
def test_a_question_that_cannot_be_seen_is_answered_with_no(run, before):
    program = f"from etcd_component.cli import terminal\n{before}\nprint(terminal.agrees('Go?'))"
    assert [run(closed, "-c", program).stdout for closed in ("", "stderr")] == ["True\n", "False\n"]


@pytest.mark.parametrize(
    ("variables", "has_colour"),
    [({"TERM": "xterm"}, True), ({"TERM": "dumb"}, False), ({"NO_COLOR": "1"}, False)],
)
def test_a_dumb_terminal_gets_no_colours(monkeypatch, variables, has_colour):
    report = mock.Mock(**{"exit_status.return_value": 0})
    as_text = mock.Mock(return_value="")
    monkeypatch.setattr(status, "status", lambda *_, **__: [report])
    monkeypatch.setattr(status, "steps_of", lambda _: [])
    monkeypatch.setattr(status, "as_text", as_text)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    for name, value in ({"TERM": "xterm", "NO_COLOR": ""} | variables).items():
        monkeypatch.setenv(name, value)
    status.run("prod", print_json=False, no_ssh=True)
    assert as_text.call_args.kwargs["colour"] is has_colour


@pytest.mark.parametrize("words", ["help >&-", "help nothing-like-this 2>&-", "help <&- >&- 2>&-"])
def test_a_stream_that_is_closed_from_the_start_changes_no_exit_status(words):
    def run_shell(line):
        command = ["sh", "-c", f'"$0" -m etcd_component {line}', sys.executable]
        return subprocess.run(command, cwd=PACKAGE.parent, capture_output=True, check=False)

    ended = run_shell(words)
    assert b"Traceback" not in ended.stderr
    assert ended.returncode == run_shell(re.sub(r" 2?[<>]&-", "", words)).returncode


def test_usage_that_meets_a_full_disk_gets_an_error_and_no_traceback(monkeypatch, capsys):
    monkeypatch.setattr(sys, "argv", ["etcd-cluster", "--help"])
    full = OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
    with mock.patch.object(sys, "stdout", mock.Mock(**{"write.side_effect": full})):
        sys.stdout.fileno.return_value, sys.stdout.isatty.return_value = 1, False
        assert main.main()
    assert "Fix: " in capsys.readouterr().err
