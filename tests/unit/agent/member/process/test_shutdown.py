"""The agent ends a stopping etcd early only after it has closed its database."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest

from etcd_component.agent.member.process import shutdown
from etcd_component.agent.system import systemd
from tests.support.running.processes import HAS_PROC
from tests.support.running.waiting import NEVER
from tests.unit.agent.fake_machine import machine

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

__all__ = ["machine"]

# Like etcd, it closes its database at SIGTERM (if the argument is "closes") and exits late.
PROGRAM = """
import os, signal, sys, time
database = open(sys.argv[1])
def close():
    database.close()
    os.remove(database.name)
# SIGHUP is ignored if the tests run under nohup.
signal.signal(signal.SIGHUP, signal.SIG_DFL)
signal.signal(signal.SIGTERM, lambda *_: sys.argv[2] == "closes" and close())
print("ready", flush=True)
time.sleep(60)
"""


def fake_missing_features(monkeypatch: pytest.MonkeyPatch, pid: int) -> None:
    """Replace pidfds, which conda's Python and macOS lack, and /proc, which macOS lacks."""
    if not hasattr(os, "pidfd_open"):
        monkeypatch.setattr(os, "pidfd_open", lambda _: os.open(os.devnull, 0), raising=False)
        monkeypatch.setattr(
            signal, "pidfd_send_signal", lambda _, number: os.kill(pid, number), raising=False
        )
    if not HAS_PROC:
        monkeypatch.setattr(shutdown, "_has_open_files", lambda _, data: (data / "db").exists())


@pytest.fixture
def etcd(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[subprocess.Popen[str]]:
    (tmp_path / "db").touch()
    process = subprocess.Popen(
        [sys.executable, "-c", PROGRAM, tmp_path / "db", request.param],
        stdout=subprocess.PIPE,
        text=True,
    )
    assert process.stdout is not None
    assert process.stdout.readline() == "ready\n"
    fake_missing_features(monkeypatch, process.pid)
    monkeypatch.setattr(systemd, "show", lambda _unit: SimpleNamespace(main_pid=process.pid))
    for job in ("restart_without_waiting", "stop_without_waiting"):
        monkeypatch.setattr(systemd, job, lambda _unit: process.terminate() or True)
    yield process
    process.kill()
    process.wait()
    process.stdout.close()


@pytest.mark.parametrize("etcd", ["closes"], indirect=True)
def test_etcd_is_killed_once_its_database_is_closed(
    etcd: subprocess.Popen[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shutdown, "_PATIENCE", NEVER)
    shutdown.begin("restart", "etcd.service", tmp_path)
    # systemd treats an exit by SIGHUP as clean.
    assert etcd.wait(10) == -signal.SIGHUP


@pytest.mark.parametrize("etcd", ["stays open"], indirect=True)
def test_etcd_with_open_database_is_not_killed(
    etcd: subprocess.Popen[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shutdown, "_PATIENCE", 0.1)
    # The exit status alone would miss a signal that is still pending when the test kills it.
    sent = []
    monkeypatch.setattr(signal, "pidfd_send_signal", lambda _, number: sent.append(number))
    shutdown.begin("restart", "etcd.service", tmp_path)
    assert sent == []
    etcd.kill()
    assert etcd.wait() == -signal.SIGKILL


@pytest.mark.parametrize("etcd", ["closes"], indirect=True)
def test_python_without_pidfd_leaves_the_stop_to_systemd(
    etcd: subprocess.Popen[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(os, "pidfd_open")
    shutdown.begin("stop", "etcd.service", tmp_path)
    assert etcd.poll() is None


def test_restart_starts_a_stopped_member(machine, tmp_path):
    shutdown.begin("restart", "etcd.service", tmp_path)
    assert machine.systemctl_calls == [("start", "--no-block", "etcd.service")]
