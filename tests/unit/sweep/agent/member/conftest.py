"""The stages of a member's life. The agent's own commands lead from each to the next."""

import os
import time

import pytest

from etcd_component.agent.install import etcdctl
from etcd_component.agent.member.adopted import former_files
from etcd_component.agent.system import process, tcp
from etcd_component.shared.io import files
from etcd_component.shared.machine import paths
from tests.unit.agent.fake_cluster import PID, UNIT, connected
from tests.unit.agent.fake_packages import Packages
from tests.unit.sweep.agent.member.cluster import MemberCluster
from tests.unit.sweep.agent.member.node import MemberNode
from tests.unit.sweep.agent.member.steps import Steps

_IDS, _INSTALL_ETCDCTL, _STRFTIME = files.resolve_ids, etcdctl.install, time.strftime


@pytest.fixture
def etcd(machine, monkeypatch):
    return connected(MemberCluster(machine), monkeypatch)


@pytest.fixture
def node_type():
    return MemberNode


def _strftime(pattern, *_):
    """Each run has a second of its own, however fast it is."""
    return _STRFTIME(pattern, time.gmtime(1_800_000_000 + max(os.getpid() - PID, 0)))


@pytest.fixture
def steps(node, etcd, monkeypatch):
    """The steps for a machine that has only the files of others. etcd-2 and etcd-3 run."""
    node.systemd.stop(UNIT)
    node.systemd.enabled.remove(UNIT)
    del etcd.members[1]
    # A new member needs an empty data directory.
    node.foreign.remove("data/notes")
    own = node.paths
    for path in (etcd.data, paths.VERSIONS, own.current.parent):
        files.remove_tree(path)
    for path in (*own.member_files, own.claim, own.unit_file, own.started):
        path.unlink(missing_ok=True)
    node.add_foreign("opt/etcd/versions/mine/bin/etcd", "etc/etcd/etcd/pki-backup/server.key")
    node.system.answer("snapshot status", '{"revision": 7, "totalKey": 5, "totalSize": 19}')
    monkeypatch.setattr(etcdctl, "install", _INSTALL_ETCDCTL)
    monkeypatch.setattr(time, "strftime", _strftime)
    if os.getuid() == 0:
        monkeypatch.setattr(files, "resolve_ids", _IDS)
    made = Steps(node)
    monkeypatch.setattr(tcp, "source_for", lambda _: made.address)
    return made


@pytest.fixture
def installed(steps):
    """The same after all steps before `join`."""
    steps.claim().run()
    steps.install()
    return steps


@pytest.fixture
def member(installed, node):
    """The same with a voter, which must keep its data and must not stop."""
    installed.join("--new").run()
    node.add_foreign("data/notes", "data/member.bak/notes")
    node.keeps_keys, node.stops_left = True, 0
    return installed


@pytest.fixture
def packages(node, monkeypatch):
    """apt, whose packages and holds are compared."""
    with monkeypatch.context() as patch:
        patch.setattr(process, "run", node.system._run_program)
        fake = Packages(node.system, patch)
    node.programs |= dict.fromkeys(("apt-get", "apt-mark", "apt-cache", "dpkg-query"), fake.run)
    node.states.append(lambda: {"packages": {*fake.installed}, "held packages": {*fake.held}})
    # The files belong to the user who runs the tests.
    monkeypatch.setattr(former_files, "is_etc_open", lambda: False)
    return fake
