"""The fixture `node`, on top of the fakes of the agent's unit tests."""

import json
import os
import tempfile
from functools import lru_cache
from pathlib import PurePath
from types import SimpleNamespace

import pytest

from etcd_component.agent.member.process import private_start
from etcd_component.agent.system import process, systemd, waits
from etcd_component.shared.io import parallel
from etcd_component.shared.machine import paths, scratch
from tests.unit.agent.conftest import no_links, no_start_check
from tests.unit.agent.fake_cluster import connected
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.fake_system import _RUNNERS, THEIR_UNIT, joined, system
from tests.unit.agent.own_processes import only_own_processes
from tests.unit.sweep.agent.cluster import SweptCluster
from tests.unit.sweep.agent.node import Node

__all__ = ["joined", "machine", "no_links", "no_start_check", "only_own_processes", "system"]

_SHOW, _SYSTEMCTL = systemd.show, systemd.systemctl
_FOREIGN = (
    "etc/etcd/etcd.conf.bak",
    "etc/etcd/etcd/etcd.yaml.bak",
    "opt/etcd/notes",
    "usr/local/sbin/etcd-node.bak",
    "units/etcd.service.bak",
    "units/etcd.service.d/notes",
    "data/notes",
    "snapshots/etcd/mine.db",
    "backups/final/mine.db",
    "home/notes",
    "tmp/notes",
)


@pytest.fixture
def etcd(machine, monkeypatch):
    return connected(SweptCluster(machine), monkeypatch)


@pytest.fixture
def node_type():
    return Node


@pytest.fixture
def node(node_type, joined, etcd, monkeypatch):
    """The running member etcd-1 of the stack `ours`, among the files and units of others."""
    made, kill = node_type(joined, etcd), os.kill
    for owner, name, value in (
        *((module, name, made.run_program) for module, name in _RUNNERS),
        (systemd, "show", _SHOW),
        (systemd, "systemctl", _SYSTEMCTL),
        (process, "clean_environment", lambda: None),
        (os, "kill", lambda pid, number: None if pid in made.pids else kill(pid, number)),
        (scratch, "paths", SimpleNamespace(RUN=paths.RUN)),
        (private_start, "_RUN", paths.RUN),
        (tempfile, "tempdir", str(made.root / "tmp")),
        (os, "geteuid", lambda: 0),
        # Joining the same paths again would take a quarter of the time.
        (PurePath, "__truediv__", lru_cache(None, typed=True)(PurePath.__truediv__)),
        # Effects must come in the same order in every run.
        (parallel, "for_each", lambda function, items: [*map(function, items)]),
    ):
        monkeypatch.setattr(owner, name, value)
    monkeypatch.setenv(waits.VARIABLE, json.dumps(etcd.waits))
    made.add_foreign(*_FOREIGN)
    made.add_foreign("units/patroni.service", text=THEIR_UNIT)
    made.foreign |= {"patroni.service enabled", "patroni.service runs with unit"}
    made.systemd.enabled |= {"patroni.service", made.paths.unit}
    made.systemd.boot()
    return made
