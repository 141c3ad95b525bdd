"""The last line of a run, which proves that it completed."""

from __future__ import annotations

import pytest

from etcd_component.agent.system import output
from etcd_component.remote_agent import command_line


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
    assert command_line.proves(printed)
