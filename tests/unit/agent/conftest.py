"""Fixtures for all unit tests of the agent."""

import pytest

from etcd_component.agent.system import dependents
from tests.unit.agent.fake_cluster import etcd
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.fake_system import joined, system

__all__ = ["etcd", "joined", "machine", "system"]


@pytest.fixture(autouse=True)
def no_dependents(monkeypatch):
    """Each stop asks for them, which must not reach the systemd of the machine that runs tests."""
    monkeypatch.setattr(dependents, "ask_systemd", lambda _: "")
