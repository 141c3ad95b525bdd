"""The commands of `etcd-node` and `etcd-monitor`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.commands import NODE
from etcd_component.agent.monitor.commands import MONITOR
from etcd_component.agent.runtime import frame
from etcd_component.agent.runtime.options import Options
from etcd_component.agent.system.waits import Waits

if TYPE_CHECKING:
    from etcd_component.agent.runtime.frame import Program

COMMANDS = [(program, name) for program in (NODE, MONITOR) for name in program.commands]


@pytest.mark.parametrize(("program", "name"), COMMANDS)
def test_each_command_has_a_function(program: Program, name: str) -> None:
    command = program.commands[name]
    assert callable(command.load())


def test_ctrl_c_prints_no_traceback(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def interrupted(_: frame.Run) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(frame, "_execute", interrupted)
    assert frame.main(NODE, ["etcdctl"]) == 1
    assert "it is safe to run this again" in capsys.readouterr().err


def test_repr_of_a_run_omits_standard_input() -> None:
    run = frame.Run(NODE, "tls", NODE.commands["tls"], Options(), Waits(), _read=["a key"])
    assert run.stdin == "a key"
    assert "a key" not in repr(run)
