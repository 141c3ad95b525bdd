"""Runs `leave` on a member whose peers answer as the test says."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest

from etcd_component.agent.decide.peer_reports import PeerState
from etcd_component.agent.lifecycle import leave as leave_command
from etcd_component.etcd_api.errors import ConnectionRefused
from etcd_component.etcd_api.members import Member
from tests.unit.agent.fake_etcd import member
from tests.unit.agent.fake_machine import Machine

THREE = tuple(member(number) for number in (1, 2, 3))


class Others:
    """The member lists that peers return, by member number; other peers are not running."""

    def __init__(self, lists: dict[int, tuple[Member, ...]]) -> None:
        self._lists = {THREE[number - 1].peer_url: result for number, result in lists.items()}

    def members(self, url: str, seconds: float | None = None) -> tuple[Member, ...]:
        if url not in self._lists:
            raise ConnectionRefused("connection refused")
        return self._lists[url]

    def members_or_none(self, url: str, seconds: float = 3) -> tuple[Member, ...] | None:
        return self._lists.get(url)

    def probe(self, url: str) -> PeerState:
        return PeerState("not-running")


def leave_without(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, missing: set[str], lists: dict[int, Any]
) -> list[str]:
    """Run `leave` without these files; return the URLs that it asks, and whether it stops etcd."""
    machine.configure("# Joined\n")
    machine.write(machine.paths.claim, f"owner=a\nname=etcd-1\ndata={machine.root}/data\n")
    machine.write(machine.paths.identity, "1 7\n")
    url = THREE[1].peer_url
    machine.write(machine.paths.known_peers, f"etcd-2={url}\n")
    for name in missing:
        getattr(machine.paths, name).unlink()
    calls: list[str] = []
    session: Any = SimpleNamespace(choose=calls.extend, client=Others(lists))
    for name, result in {
        "Session": SimpleNamespace(from_run=lambda _: session),
        "_remove_self": lambda *_: None,
        "_stop": lambda _: calls.append("stop"),
    }.items():
        monkeypatch.setattr(leave_command, name, result)
    run: Any = SimpleNamespace(paths=machine.paths)
    leave_command.run(run)
    return calls
