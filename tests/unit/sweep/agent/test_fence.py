"""The fence stops a member whose cluster a restore has replaced."""

import contextlib
from unittest.mock import Mock

import pytest

from etcd_component.agent.decide.lineage import Lineage, cluster_id
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.fence import watch
from tests.unit.agent.fence.fake_peers import serving, url
from tests.unit.sweep.effects import Fault
from tests.unit.sweep.harness import Command, Permitted

UNSEEN = Permitted(
    r"etc/etcd/etcd/(members-seen|\.members-seen\.\d+\.new)",
    "the list comes from the member, which is stopped by then; its known peers are asked instead",
    (Fault.FAILURE, Fault.REBOOT),
    at="members-seen",
)
UNRECORDED = Permitted(
    "etc/etcd/etcd/fenced",
    "the member is stopped although its disk fails, and its next start asks the peers again",
    (Fault.FAILURE,),
    at="fenced",
)


class Paused(BaseException):
    """The fence has made one check."""


@pytest.mark.sweeps("etcd-node fence")
def test_a_member_that_has_missed_a_restore_is_stopped(node, sweep, monkeypatch):
    restored = serving(cluster_id(url(2), Lineage("etcd", "ours", 0).token(1, 0)), 2, 3)
    own = EtcdClient.membership

    def membership(client, at, *_):
        return own(client, at) if at == url(1) else restored

    def check_once():
        with contextlib.suppress(Paused):
            node.run("fence")

    monkeypatch.setattr(EtcdClient, "membership", membership)
    monkeypatch.setattr(watch, "time", Mock(sleep=Mock(side_effect=Paused)))
    end = sweep(node, Command("etcd-node fence", check_once), UNSEEN, UNRECORDED)
    assert "etcd.service runs with unit" not in end
    assert str(node.paths.fenced.relative_to(node.root)) in end
