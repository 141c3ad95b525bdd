"""A session with a healthy cluster, and the gate that observes the cluster through it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from etcd_component.agent.member.turns import gate
from etcd_component.agent.runtime.options import PeerOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.members import Member, MemberStatus
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.fake_etcd import instance, member
from tests.unit.agent.fake_members import FakeSession, FreeTurn

OWN = Member(1, "etcd-1", ("https://one:2380",), ("https://one:2379",))
TWO, LEARNER, UNSTARTED = member(2), member(3, learner=True), member(4, learner=True, started=False)
STATUS = MemberStatus(1, 77, 2, 5, 5000, 5000, 1, errors=(), downgrade_target="")
READY = {("https://m2:2379", ()), ("https://m3:2379", ("non_learner",))}


def healthy_session(**changes: Any) -> FakeSession:
    return replace(
        FakeSession(
            "https://one:2379",
            (OWN, TWO, LEARNER),
            (),
            {f"https://{name}:2379": STATUS for name in ("one", "m2", "m3")},
        ),
        **changes,
    )


@pytest.fixture
def pass_gate(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Any:
    """Call the gate without waiting."""
    monkeypatch.setattr(Paths, "started", property(lambda paths: tmp_path / "run" / "etcd.started"))
    monkeypatch.setattr(
        "etcd_component.agent.member.process.start.start_inputs", lambda paths: "something"
    )
    active = {"now": True}
    monkeypatch.setattr("etcd_component.agent.system.systemd.is_active", lambda unit: active["now"])

    def run(session: FakeSession, *, runs: bool = True) -> Any:
        active["now"] = runs
        gate_run = SimpleNamespace(waits=Waits(gate=0), options=PeerOptions())
        session.client.ready = READY
        return gate.pass_gate(gate_run, instance(), session, FreeTurn())

    return run
