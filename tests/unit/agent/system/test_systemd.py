"""Loading a new unit, and the end of a unit's journal, as errors show it."""

from __future__ import annotations

from dataclasses import replace

import pytest

from etcd_component.agent.system import process, systemd
from etcd_component.shared.io.output import Refusal
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.codes import refuses

__all__ = ["machine"]

FAILED_START = """\
Starting etcd.service - etcd etcd-1, member of cluster etcd...
{"level":"warn","ts":"TIME","caller":"etcdmain/etcd.go:66","msg":"bad flags","error":"no \\"/x\\""}
etcd.service: Main process exited, code=exited, status=1/FAILURE
Failed to start etcd.service - etcd etcd-1, member of cluster etcd.
etcd.service: Scheduled restart job, restart counter is at 2.
Stopped etcd.service - etcd etcd-1, member of cluster etcd.
"""


@pytest.mark.parametrize(
    ("journal", "messages"),
    [
        (
            FAILED_START + FAILED_START.replace("TIME", "LATER"),
            [
                '  warn: bad flags error=no "/x"',
                "  etcd.service: Main process exited, code=exited, status=1/FAILURE",
            ],
        ),
        (
            'Stopping etcd...\n{"level":"error","msg":"closed"}\nStopped etcd.\n' + FAILED_START,
            [
                '  warn: bad flags error=no "/x"',
                "  etcd.service: Main process exited, code=exited, status=1/FAILURE",
            ],
        ),
        ("Stopping etcd...\nit hangs", ["  it hangs"]),
        ("\n".join(map(str, range(100))), [f"  {number}" for number in range(92, 100)]),
        ('{"level":"info"}\n[1]\n', ['  {"level":"info"}', "  [1]"]),
        ("x" * 1000, [f"  {'x' * 300}"]),
        ("", []),
    ],
    ids=[
        "repeated failure",
        "after a shutdown",
        "hangs while it stops",
        "many lines",
        "not etcd's",
        "long line",
        "empty",
    ],
)
def test_journal_tail_shows_each_message_once(
    monkeypatch: pytest.MonkeyPatch, journal: str, messages: list[str]
) -> None:
    monkeypatch.setattr(systemd, "journal", lambda *_: journal)
    assert systemd.journal_tail("etcd.service").splitlines() == [
        "the end of `journalctl -u etcd.service`:",
        *messages,
    ]


@pytest.mark.parametrize(
    ("shown", "reloads"),
    [
        ({}, False),
        ({"file": ""}, True),
        ({"file": "/lib/systemd/system/etcd.service"}, True),
        ({"needs_reload": True}, True),
        ({"active": "active"}, True),
    ],
)
def test_a_new_unit_needs_a_reload_unless_systemd_has_just_read_it(machine, shown, reloads):
    machine.unit = replace(machine.unit, **{"file": str(machine.paths.unit_file), **shown})
    systemd.load_new(machine.paths.unit_file)
    assert machine.systemctl_calls == [("daemon-reload",)] * reloads


def test_each_property_is_read_into_its_field(monkeypatch):
    shown = (
        "MainPID=42\nJob=17\nNRestarts=3\nSubState=running\nActiveState=active\nFragmentPath=/f\n"
        "DropInPaths=/a /b\nUnitFileState=enabled\nNeedDaemonReload=no\nActiveEnterTimestamp=Mon\n"
        "Id=etcd3.service\n"
    )
    monkeypatch.setattr(systemd, "run", lambda *_: process.Done(0, shown, ""))
    assert vars(systemd.show("etcd.service")) == {
        "active": "active",
        "sub": "running",
        "restarts": 3,
        "has_job": True,
        "main_pid": 42,
        "needs_reload": False,
        "drop_ins": ("/a", "/b"),
        "since": "Mon",
        "enabled": True,
        "file": "/f",
        "name": "etcd3.service",
        "enablement": "enabled",
    }


def test_silence_of_systemd_is_not_taken_for_a_stopped_unit(machine):
    machine.unit = replace(machine.unit, active="")
    with refuses("unit-state-unknown"):
        systemd.is_active("etcd.service")


def test_failed_stop_is_refused_only_while_the_process_runs(machine):
    machine.failing_command = "stop"
    systemd.stop("etcd.service")
    machine.unit = replace(machine.unit, main_pid=1 << 23)
    with pytest.raises(Refusal, match="could not be stopped"):
        systemd.stop("etcd.service")


def test_unit_of_somebody_else_is_neither_stopped_nor_deleted(machine):
    machine.write(file := machine.paths.unit_file, "[Service]\n")
    assert not systemd.remove_unit(file)
    assert file.exists()
    assert machine.systemctl_calls == []


@pytest.mark.parametrize(
    ("name", "command"),
    [("a.service", "disable -q --now --no-reload a.service"), ("a@.service", "stop a@*.service")],
)
def test_file_of_a_unit_stays_if_its_stop_fails(machine, name, command):
    machine.write(file := machine.root / name, "")
    machine.failing_command = command.split()[0]
    with pytest.raises(Refusal) as refusal:
        systemd.remove_unit(file)
    assert f"`systemctl {command}` failed" in str(refusal.value)
    assert file.exists()
