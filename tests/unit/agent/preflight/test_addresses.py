"""Addresses that are secondary, forwarded or new, on a simulated machine."""

import socket

import pytest

from etcd_component.advice.message import Message
from etcd_component.agent.decide.claiming import MachineUse
from etcd_component.agent.decide.node_state import JOINED, NodeState
from etcd_component.agent.etcd import own_address
from etcd_component.agent.preflight import network, ownership
from etcd_component.agent.preflight import subject as subjects
from etcd_component.agent.runtime import node_state
from etcd_component.agent.system import host, tcp
from etcd_component.shared.machine.finding import MachineFinding
from tests.unit.agent.claims import CLAIM, subject

PRIMARY, SECONDARY, PUBLIC = "10.0.0.1", "10.0.0.5", "192.0.2.1"


@pytest.fixture(autouse=True)
def machine(tmp_path, monkeypatch):
    def resolve(name, *_, **__):
        known = {"lb": PUBLIC, "primary": PRIMARY, PUBLIC: PUBLIC, PRIMARY: PRIMARY}
        if name not in known:
            raise OSError
        return [(0, 0, 0, "", (known[name], 0))]

    monkeypatch.setattr(tcp, "HOSTS", tmp_path / "hosts")
    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    monkeypatch.setattr(host, "own_addresses", lambda: [PRIMARY, SECONDARY, "10.1.0.1"])
    sources = {"10.1.0.2": "10.1.0.1"}
    monkeypatch.setattr(tcp, "source_for", lambda target: sources.get(target, PRIMARY))


@pytest.mark.parametrize(
    ("options", "missing"),
    [
        ({"address": PRIMARY, "peers": "etcd-2=https://10.0.0.2:2380"}, ""),
        ({"address": PRIMARY, "peers": "etcd-2=https://10.1.0.2:2380"}, "10.1.0.1"),
        ({"address": SECONDARY}, PRIMARY),
        ({"address": SECONDARY, "cert_names": (PRIMARY,)}, ""),
        ({"address": SECONDARY, "cert_names": ("primary",)}, ""),
        ({"address": SECONDARY, "cert_names": ("lb",)}, PRIMARY),
        ({"address": PUBLIC}, ""),
    ],
)
def test_the_certificate_needs_the_source_address(options, missing):
    fixes = [finding.fix for finding in network.source_address(subject(**options))]
    assert fixes == [f"add {missing} to etcd_cert_names of this host"] * bool(missing)


def test_a_running_member_is_only_warned(monkeypatch):
    monkeypatch.setattr(subjects.Subject, "has_joined", True)
    checked = subject(address=SECONDARY, peers="etcd-2=https://10.0.0.2:2380")
    assert [*map(type, network.source_address(checked))] == [Message]


@pytest.mark.parametrize(
    ("address", "listen", "kind"),
    [
        (PUBLIC, "", MachineFinding),
        (PUBLIC, PRIMARY, MachineFinding),
        (PUBLIC, "0.0.0.0", Message),
        (PUBLIC, "::", Message),
        ("lb", "", MachineFinding),
        ("lb", PRIMARY, Message),
    ],
)
def test_a_forwarded_address_needs_a_listen_address(address, listen, kind):
    assert [*map(type, network.address(subject(address=address, listen_address=listen)))] == [kind]


@pytest.mark.parametrize(
    ("advertised", "listen", "asked", "local"),
    [
        (PUBLIC, "0.0.0.0", PUBLIC, "127.0.0.1"),
        (PUBLIC, "[::]", PUBLIC, "127.0.0.1"),
        ("lb", PRIMARY, "lb", PRIMARY),
        (PUBLIC, "0.0.0.0", "192.0.2.2", ""),
        (PRIMARY, PRIMARY, PRIMARY, ""),
        ("primary", "0.0.0.0", "primary", ""),
    ],
)
def test_the_agent_reaches_a_forwarded_member_locally(advertised, listen, asked, local):
    text = (
        f"listen-peer-urls: https://{listen}:2380\n"
        f"initial-advertise-peer-urls: https://{advertised}:2380\n"
    )
    assert own_address.local_substitute(text, asked, 2380) == local
    assert not own_address.local_substitute(text, asked, 2480)


@pytest.mark.parametrize("claimed", [None, CLAIM])
@pytest.mark.parametrize(
    ("record", "has_wal", "passes"),
    [
        ("name=etcd-1\nowner=mine", True, True),
        ("name=etcd-1\nowner=mine", False, False),
        ("name=etcd-2\nowner=mine", True, False),
        ("name=etcd-1\nowner=other", True, False),
        ("name=etcd-1\nowner=mine\nleft=today", True, False),
    ],
)
def test_a_new_address_needs_the_data(tmp_path, monkeypatch, claimed, record, has_wal, passes):
    monkeypatch.setattr(node_state, "read", lambda _: NodeState(membership=JOINED))
    (tmp_path / ".etcd-node").write_text(f"cluster=etcd\n{record}\n")
    if has_wal:
        (tmp_path / "member/wal/0.wal").mkdir(parents=True)
    moved = subject(
        tmp_path, claimed=claimed, holding=MachineUse.OURS, address=SECONDARY, moved_from=PRIMARY
    )
    assert (not [*ownership.moved_data(moved)]) is passes


@pytest.mark.parametrize(("former", "findings"), [("", 0), ("10.0.0.9", 1)])
def test_a_member_is_refused_for_its_source_address_only_if_it_moves(monkeypatch, former, findings):
    member = subject(address=SECONDARY, moved_from=former)
    monkeypatch.setattr(type(member), "has_joined", True)
    assert len([*network.source_address(member)]) == findings
