"""The arguments of `pulumi` are read from the parent processes."""

import json
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace

import pulumi
import pytest

from etcd_component.observe import pulumi_arguments
from etcd_component.observe.pulumi_arguments import nearest_pulumi
from etcd_component.resources.sdk import disable_debug_log

PARENT_COMMAND_LINES = [
    ("/opt/python", "-u", "pulumi-language-python-exec", "--replace", "other"),
    ("/usr/bin/pulumi-language-python", "127.0.0.1:1"),
    ("/usr/bin/pulumi", "up", "--replace", "one", "--yes"),
    ("pulumi", "up", "--replace", "a wrapper's"),
]


def test_the_nearest_parent_process_named_pulumi_is_used() -> None:
    assert nearest_pulumi(PARENT_COMMAND_LINES) == PARENT_COMMAND_LINES[2]
    assert nearest_pulumi(PARENT_COMMAND_LINES[:2]) == ()


def test_the_parent_of_the_language_host_is_used_under_any_name():
    engine = ("/usr/bin/p", "up", "--replace", "one")
    assert nearest_pulumi([*PARENT_COMMAND_LINES[:2], engine, ("sh",)]) == engine


def test_command_lines_of_parents_keep_an_argument_with_blanks():
    program = "import etcd_component.ssh.workstation.processes as r, json\n"
    program += "print(json.dumps([line for _, line in r.parents()]))"
    shell = ["sh", "-c", '"$@"; :', "a message", sys.executable, "-c", program]
    assert json.loads(subprocess.check_output(shell))[0] == shell


def test_an_inline_program_reads_directory_and_variables_of_its_engine(tmp_path):
    words = ["sh", "-c", "echo; read _", "up", "--client=127.0.0.1:1", "--stack", "prod"]
    variables = {"PATH": os.environ["PATH"], "WANTED": "a=b c"}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(words, cwd=tmp_path, env=variables, **pipes) as engine:
        engine.stdout.readline()
        invoked = pulumi_arguments.invocation(Path("/project"), "organization/etcd/prod")
        assert invoked.directory.samefile(tmp_path)
        assert invoked.variables({"WANTED"}) == {"WANTED": "a=b c"}
    assert invoked.variables({"WANTED"}) is None


@pytest.mark.parametrize(
    ("argv", "environment", "sent"),
    [
        (["pulumi", "up", "--yes"], {}, False),
        (["pulumi", "up", "--debug"], {}, True),
        (["pulumi", "up", "-v=9", "--logtostderr"], {}, True),
        (["pulumi", "up"], {"PULUMI_OPTION_DEBUG": "true"}, True),
        ([], {}, False),
    ],
)
def test_debug_messages_of_the_sdk_are_sent_only_with_a_debug_option(
    monkeypatch: pytest.MonkeyPatch, argv: Sequence[str], environment: dict[str, str], sent: bool
) -> None:
    messages: list[str] = []
    engine = SimpleNamespace(Log=messages.append)
    monkeypatch.setattr(pulumi.runtime.settings, "get_engine", lambda: engine)
    monkeypatch.setattr(pulumi.log, "get_engine", lambda: engine)
    disable_debug_log(argv, environment)
    pulumi.log.debug("resource registration prepared")
    assert bool(messages) == sent


@pytest.mark.parametrize(
    ("words", "variable", "expected"),
    [
        ([], "", None),
        (["--config-file", "a.yaml", "--yes"], "", "a.yaml"),
        (["--config-file", "a.yaml", "--config-file=/b=c.yaml"], "d.yaml", "/b=c.yaml"),
        ([], "d.yaml", "d.yaml"),
    ],
)
def test_a_config_file_is_relative_to_where_pulumi_runs(monkeypatch, words, variable, expected):
    parents = [(os.getpid(), ("pulumi", "up", *words))]
    monkeypatch.setattr(pulumi_arguments, "parents", lambda: parents)
    monkeypatch.setenv("PULUMI_OPTION_CONFIG_FILE", variable)
    file = pulumi_arguments.config_file(Path("/project"))
    assert (file and file.resolve()) == (expected and Path(expected).resolve())
