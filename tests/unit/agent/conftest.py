"""Fixtures for all unit tests of the agent."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_component.agent.etcd import client
from etcd_component.agent.lifecycle.siblings import Siblings
from etcd_component.agent.member.checks import data_check, installation_check, next_start
from etcd_component.agent.probes import network
from etcd_component.agent.system import dependents
from etcd_component.shared.machine import scratch
from etcd_component.shared.members.next_start import DATA, StartObstacle
from tests.unit.agent.fake_cluster import etcd
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.fake_system import joined, system
from tests.unit.agent.own_processes import only_own_processes

__all__ = ["etcd", "joined", "machine", "only_own_processes", "system"]


@pytest.fixture(autouse=True)
def no_dependents(monkeypatch):
    """Each stop asks for them, which must not reach the systemd of the machine that runs tests."""
    monkeypatch.setattr(dependents, "ask_systemd", lambda _: "")


@pytest.fixture(autouse=True)
def no_scratch_in_run(monkeypatch, tmp_path_factory):
    """Root would get its scratch directories in the /run of the machine that runs tests."""
    monkeypatch.setattr(scratch, "paths", SimpleNamespace(RUN=tmp_path_factory.getbasetemp()))


@pytest.fixture(autouse=True)
def no_links(monkeypatch):
    """The addresses of fake members must not be dialled. Returns the real functions."""
    real = SimpleNamespace(probe_links=network.probe_links, is_rejected=client._is_rejected)
    monkeypatch.setattr(network, "probe_links", lambda *_: ())
    monkeypatch.setattr(client, "_is_rejected", lambda _: False)
    return real


@pytest.fixture(autouse=True)
def no_signals_of_joins(monkeypatch):
    """Their thread would dial fake members, also in tests without the fake cluster."""
    monkeypatch.setattr(Siblings, "_signal_periodically", lambda _: None)


@pytest.fixture(autouse=True)
def no_start_check(monkeypatch):
    """Fake members have neither a process nor whole files. Returns the real way to the process."""
    real = next_start._ready_pid
    monkeypatch.setattr(next_start, "_ready_pid", lambda _: 0)
    return real


@pytest.fixture
def doomed(no_start_check, monkeypatch):
    """The member has lost its WAL, if it runs. Returns the look at its data."""
    look = Mock(return_value=[StartObstacle(DATA, "its WAL is gone")])
    monkeypatch.setattr(next_start, "_ready_pid", no_start_check)
    monkeypatch.setattr(data_check, "find_obstacles", look)
    monkeypatch.setattr(installation_check, "find_obstacles", lambda *_: ())
    return look
