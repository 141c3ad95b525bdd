"""The fixture `node`, with a database and the programs that work on one."""

import itertools
import os
import secrets
import subprocess
import time
from urllib.request import OpenerDirector

import pytest

from etcd_component.agent.backup import verify
from etcd_component.agent.member.process import scratch_etcd
from etcd_component.agent.runtime import own_data
from etcd_component.etcd_api.connection import Connection
from tests.unit.agent.fake_cluster import connected
from tests.unit.sweep.agent.database import programs
from tests.unit.sweep.agent.database.cluster import DatabaseCluster


@pytest.fixture
def etcd(machine, monkeypatch):
    return connected(DatabaseCluster(machine), monkeypatch)


@pytest.fixture
def node(node, etcd, monkeypatch):
    temporary, gmtime = programs.TemporaryEtcd(etcd.is_change), time.gmtime
    numbers = itertools.count(1000)

    def request(connection, _verb, path, body, header, _seconds):
        if scratch_etcd.LOOPBACK in connection.url:
            return temporary.request(path, body, header)
        return etcd.request(connection.url, path, body, header)

    for owner, name, value in (
        (Connection, "_request", request),
        (Connection, "stream", etcd.stream_snapshot),
        (subprocess, "Popen", temporary.start),
        (verify, "build_opener", lambda _: OpenerDirector()),
        (OpenerDirector, "open", temporary.metrics),
        (time, "time", lambda: etcd.clock),
        (time, "gmtime", lambda seconds=None: gmtime(etcd.clock if seconds is None else seconds)),
        (secrets, "randbelow", lambda _: 0),
        (secrets, "randbits", lambda _: next(numbers)),
        (os, "nice", lambda _: 0),
    ):
        monkeypatch.setattr(owner, name, value)
    node.programs.update(etcdutl=programs.etcdutl, etcdctl=temporary.etcdctl, age=programs.age)
    node.system.missing.remove("age")
    node.system.add_user("etcd", uid=os.getuid())
    own_data.record(node.paths, etcd.data)
    return node
