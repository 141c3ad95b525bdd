"""A start that the unit's own `ExecStartPre` cancels."""

import inspect
from dataclasses import replace

import pytest

from etcd_component.agent.fence import check
from etcd_component.agent.member.process import start
from etcd_component.agent.system import systemd
from etcd_component.shared.machine.service import ALONE
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]


def test_it_returns_only_once_systemd_has_begun_the_stop(machine, monkeypatch):
    states = ["start-pre", "start-pre", "stop-sigterm", "dead"]
    monkeypatch.setattr(systemd, "show", lambda _: replace(machine.unit, sub=states.pop(0)))
    systemd.cancel_start("etcd.service")
    assert machine.systemctl_calls == [("stop", "--no-block", ALONE, "etcd.service")]
    assert states == ["dead"]


@pytest.mark.parametrize("module", [start, check])
def test_no_guard_of_a_start_merely_queues_the_stop(module):
    assert "stop_without_waiting" not in inspect.getsource(module)
