"""The commands that watch a member's clients, and make them reconnect."""

import json
import os
import socket

import pytest

from etcd_component.agent.clients import handshakes
from etcd_component.agent.system import host, sockets
from tests.unit.agent.fake_cluster import PID
from tests.unit.agent.fake_etcd import ROOT
from tests.unit.sweep.effects import effect


@pytest.mark.sweeps("etcd-node renewals")
def test_renewals_are_awaited(node, changes_nothing):
    request = json.dumps({"hints": ["/pg/"], "seconds": {"/pg/": 1}})
    changes_nothing(node, node.command("renewals", f"{request}\n{ROOT}"))


@pytest.mark.sweeps("etcd-node handshakes")
@pytest.mark.parametrize("action", [handshakes.RECONNECT, handshakes.DIVERT])
def test_only_the_connections_of_the_named_host_are_reset(node, sweep, monkeypatch, action):
    ends = [
        sockets.Socket(("10.0.0.1", 2379), (address, port), 998, 0, socket.AF_INET, b"%d" % port)
        for port, address in enumerate(("10.0.0.8", "10.0.0.8", "10.0.0.9"))
    ]

    def reset(end):
        with effect(f"reset {end.remote}", failure=OSError("Operation not supported")):
            ends.remove(end)
        return True

    monkeypatch.setattr(sockets, "list_established", lambda **_: [*ends])
    monkeypatch.setattr(sockets, "reset", reset)
    monkeypatch.setattr(os, "sched_setscheduler", lambda *_: None)
    (host.PROC / f"{PID}/fd").mkdir(parents=True, exist_ok=True)
    node.paths.pki.mkdir(exist_ok=True)
    node.states.append(lambda: {"connected": [each.remote[0] for each in ends]})
    request = json.dumps({"action": action, "hosts": ["10.0.0.8"]})
    assert sweep(node, node.command("handshakes", request))["connected"] == ["10.0.0.9"]


@pytest.mark.sweeps("etcd-node disconnect")
def test_all_connections_of_clients_are_closed(node, sweep, monkeypatch):
    ends = [
        sockets.Socket(("10.0.0.1", 2379), ("10.0.0.8", inode), 998, inode, socket.AF_INET, b"")
        for inode in (1, 2)
    ]

    def close(*asked):
        with effect(f"close {asked[-1].remote}", failure=OSError("Operation not supported")):
            ends.remove(asked[-1])

    monkeypatch.setattr(sockets, "list_established", lambda **by: [*ends] * ("local_port" in by))
    monkeypatch.setattr(sockets, "descriptors_of", lambda _: {1: 11, 2: 12})
    monkeypatch.setattr(sockets, "reset", close)
    monkeypatch.setattr(sockets, "shut_down", close)
    node.states.append(lambda: {"connected": len(ends)})
    assert sweep(node, node.command("disconnect"))["connected"] == 0
