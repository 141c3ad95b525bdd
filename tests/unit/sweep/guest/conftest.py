"""The fixtures `host` and `members`."""

import functools
import os
import random
from types import SimpleNamespace

import pytest

from etcd_component.guest import delivery
from etcd_component.guest.files import yaml_edit
from etcd_component.guest.patroni import memory, reloading
from etcd_component.guest.programs import etcd_login, installations
from etcd_component.guest.system import mounts, processes, systemd
from tests.unit.guest.conftest import public_server, server
from tests.unit.sweep.guest.host import Host
from tests.unit.sweep.guest.members import Members, tls_of

__all__ = ["public_server", "server"]


@pytest.fixture
def members(monkeypatch):
    made = Members()
    monkeypatch.setattr(etcd_login, "Connection", made.connect)
    monkeypatch.setattr(etcd_login, "client_context", tls_of)
    monkeypatch.setattr(etcd_login, "_failed", set())
    return made


@pytest.fixture
def host(public_server, members, monkeypatch):
    server, root = public_server, public_server.etc
    made, server.etc = Host(root, server, members), root / "etc"
    monkeypatch.setattr(installations, "ETC", server.etc)
    monkeypatch.setattr(memory, "DIRECTORY", root / "run")
    monkeypatch.setattr(reloading, "os", SimpleNamespace(kill=made.kill))
    monkeypatch.setattr(systemd, "restart", made.restart)
    monkeypatch.setattr(processes, "find", made.process)
    monkeypatch.setattr(mounts, "is_mounted", lambda _: made.is_mounted)
    # Sets are deleted in the order of their random names, which a replay must keep.
    monkeypatch.setattr(os, "urandom", random.Random(0).randbytes)
    # The rest only saves time.
    monkeypatch.setattr(reloading, "SETTLE_SECONDS", 0)
    monkeypatch.setattr(delivery, "START_SECONDS", 0)
    monkeypatch.setattr(os, "fsync", id)
    monkeypatch.setattr(yaml_edit, "_parse", functools.cache(yaml_edit._parse))
    return made
