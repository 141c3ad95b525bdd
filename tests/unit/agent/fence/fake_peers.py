"""A member with data, and peers that report the cluster that they belong to."""

import pytest

from etcd_component.agent.decide.node_state import JOINED
from etcd_component.agent.decide.peer_reports import FORMED, UNREACHABLE, PeerState
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host
from etcd_component.etcd_api.errors import ConnectTimeout
from etcd_component.etcd_api.members import Member, Membership
from tests.unit.agent.wal_files import metadata

FOUNDED = 0xCDF818194E3A8C32


def url(seq):
    return f"https://10.0.0.{seq}:2380"


def serving(identity, *seqs):
    return Membership(
        identity, tuple(Member(seq, f"etcd-{seq}", (url(seq),), (f"c{seq}",)) for seq in seqs)
    )


@pytest.fixture
def network(monkeypatch):
    """What peer ports answer, by URL; all others are silent."""
    answers = {}

    def membership(_, peer_url, seconds=0):
        if peer_url not in answers:
            raise ConnectTimeout("no connection")
        return answers[peer_url]

    monkeypatch.setattr(EtcdClient, "membership", membership)
    monkeypatch.setattr(
        EtcdClient, "probe", lambda _, at: PeerState(FORMED if at in answers else UNREACHABLE)
    )
    return answers


@pytest.fixture
def member(machine, monkeypatch):
    monkeypatch.setattr(host, "PROC", machine.root / "proc")
    machine.configure(f"{JOINED}\n")
    machine.have_data()
    machine.write(machine.paths.claim, "owner=ours\nname=etcd-1\n")
    machine.write(machine.paths.known_peers, f"etcd-2={url(2)}\netcd-3={url(3)}\n")
    give_data(machine, FOUNDED)
    return Instance.load(machine.paths)


def give_data(machine, identity):
    (machine.root / "data/member/wal/0.wal").write_bytes(metadata(cluster=identity))
