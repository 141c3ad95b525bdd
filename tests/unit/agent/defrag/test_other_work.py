"""A defragmentation waits for a restore, whose switch would replace or copy the database."""

from unittest.mock import Mock

import pytest

from etcd_component.agent.defrag import job
from etcd_component.agent.defrag.waiting import Postponed
from etcd_component.agent.runtime.instance import Instance
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]


class TurnAsked(BaseException):
    """The defragmentation has begun to wait for its turn."""


def defragment(machine, monkeypatch, marker):
    machine.configure("# Joined\n")
    machine.write(machine.paths.etc / marker, "1\n")
    monkeypatch.setattr(job, "Waiting", Mock(side_effect=TurnAsked))
    work = job.DefragJob.__new__(job.DefragJob)
    work.instance, work.session, work.own = Instance.load(machine.paths), Mock(alarms=list), None
    work.defragment(0, 1)


@pytest.mark.parametrize("marker", ["restore-prepared", "restore-stopped"])
def test_a_member_is_not_defragmented_during_a_restore(machine, monkeypatch, marker):
    with pytest.raises(Postponed, match=r"restore has not finished: run `pulumi up` to finish it"):
        defragment(machine, monkeypatch, marker)


@pytest.mark.parametrize("marker", ["restored", "former-stack", "moved-from"])
def test_other_operations_do_not_hold_back_a_defragmentation(machine, monkeypatch, marker):
    with pytest.raises(TurnAsked):
        defragment(machine, monkeypatch, marker)
