"""A temporary etcd holds the locks of its agent, so it must not outlive that."""

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from etcd_component.agent.member.process import scratch_etcd

# It runs as another user.
pytestmark = pytest.mark.root
KILLED_AGENT = """
import os, pathlib, signal, sys
from etcd_component.agent.member.process import scratch_etcd
program, work = map(pathlib.Path, sys.argv[1:])
scratch_etcd.locking.descriptors = lambda: (os.dup(1),)
with scratch_etcd.serve(program, work / "data", "etcd-1", work) as etcd:
    etcd.require_running()
    signal.raise_signal(signal.SIGKILL)
"""


def test_it_ends_with_a_killed_agent(tmp_path):
    # That user cannot enter `tmp_path`.
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        (program := Path(directory, "etcd")).write_text("#!/bin/sh\nexec sleep 60\n")
        for each in (program, program.parent):
            each.chmod(0o755)
        argv = [sys.executable, "-c", KILLED_AGENT, program, tmp_path]
        with subprocess.Popen(argv, stdout=subprocess.PIPE) as agent:
            assert agent.wait() == -signal.SIGKILL
            # It has this pipe in place of a lock, so the pipe ends only when it does.
            agent.communicate(timeout=30)


def status_of_true(work):
    with scratch_etcd.serve(Path("/usr/bin/true"), work / "data", "etcd-1", work) as etcd:
        return etcd.process.wait()


def test_it_does_not_start_if_the_agent_has_just_died(tmp_path, monkeypatch):
    assert status_of_true(tmp_path) == 0
    monkeypatch.setattr(os, "getppid", lambda: 0)
    assert status_of_true(tmp_path) == 1


def test_a_python_without_ctypes_starts_it_too(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "ctypes", None)
    assert status_of_true(tmp_path) == 0
