"""The fixture that keeps the agent's signals from the processes of this machine."""

import os
import signal
import subprocess

import pytest

from tests.unit.agent.own_processes import limited


@pytest.mark.parametrize("pid", [-1, 0, os.getppid()], ids=["all", "own group", "parent"])
def test_no_signal_is_sent_to_a_foreign_process(pid):
    with pytest.raises(ProcessLookupError):
        limited(lambda *_: None)(pid, signal.SIGHUP)


def test_a_child_gets_its_signal():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as child:
        os.kill(child.pid, signal.SIGKILL)
    assert child.returncode == -signal.SIGKILL
