"""The walk takes advice from messages, and notices a revision that falls."""

from types import SimpleNamespace

import pytest

from dev.walk import advice
from dev.walk.data import Data
from dev.walk.invariants import Violation
from dev.walk.model import Cluster

ADDRESSES = {0: "192.0.2.1", 1: "192.0.2.10", 2: "192.0.2.11"}
CLUSTER = Cluster({}, {"etcd_cluster": "etcd"}).adding(0, 1, 2)


def test_lines_for_hosts_are_applied_as_printed():
    text = (
        "set 192.0.2.1: { etcd_seq: 1, etcd_rejoin: 7 } and 192.0.2.11: { etcd_seq: 3,"
        " etcd_repair: 2 }\n192.0.2.99: { etcd_seq: 2, etcd_repair: 1 }"
    )
    expected = CLUSTER.changing(1, rejoin=7).changing(3, repair=2)
    assert advice.edited(CLUSTER, text, ADDRESSES) == expected


def test_a_restore_gets_the_advised_backup_and_number():
    cluster = CLUSTER.restoring("latest")
    listed = "set `from` to one of these: a (another stack), b (this stack), c (this stack)"
    assert advice.edited(cluster, listed, ADDRESSES) == CLUSTER.restoring("b")
    assert advice.edited(cluster, "set number: 4", ADDRESSES) == CLUSTER.restoring("latest", 4)


def test_a_command_runs_only_on_the_machines_that_its_finding_names():
    text = "! 192.0.2.11 is slow\n! writes on etcd-2 (192.0.2.10); run `systemctl\n  stop x` there"
    assert advice.commands(text, ADDRESSES) == {1: "systemctl stop x"}


def test_a_revision_may_stay_but_not_fall():
    revisions = iter([7, 7, 6])
    etcdctl = SimpleNamespace(json=lambda *_: {"header": {"revision": next(revisions)}})
    data = Data(SimpleNamespace(etcdctl=etcdctl))
    data.check_revision()
    data.check_revision()
    with pytest.raises(Violation, match="revisions never fall: 6 after 7"):
        data.check_revision()
