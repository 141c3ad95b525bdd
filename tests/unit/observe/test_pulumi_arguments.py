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


@pytest.mark.parametrize("proc", [True, False])
def test_command_lines_of_parents_are_read_with_and_without_proc(
    monkeypatch: pytest.MonkeyPatch, proc: bool
) -> None:
    """A child process prints the command lines of its parents. This process is the nearest."""
    program = "import etcd_component.ssh.workstation.processes as r, json\n"
    if not proc:
        program += "r._process = r._process_by_ps\n"
    program += "print(json.dumps([line for _, line in r.parents()]))"
    output = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, check=True
    ).stdout
    nearest, *_ = json.loads(output)
    own = subprocess.check_output(["ps", "-ww", "-o", "args=", f"-p{os.getpid()}"], text=True)
    assert " ".join(nearest).split() == own.split()
    monkeypatch.setattr(os, "getppid", lambda: 1)
    assert list(pulumi_arguments.parents()) == []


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
