"""The output of `status`: the members, the quorum, the unit, and what to do next."""

from __future__ import annotations

import ssl
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from etcd_component.agent.decide.peer_reports import FORMED, NOT_RUNNING, UNREACHABLE, PeerState
from etcd_component.agent.member.units import boot_drop_in, unit_pin, user_namespaces
from etcd_component.agent.report import describe, status
from etcd_component.agent.system.systemd import UnitState
from etcd_component.etcd_api.members import Member
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members.lifecycle import JOINED, JOINING, LOST, REMOVED
from etcd_component.shared.observation.member import ObservedMember

RUNS = PeerState(FORMED)


def looked_at(member, state, leads):
    return status._observe_member(
        SimpleNamespace(probe=lambda _: state, is_leader=lambda _: leads), member
    )


def member_state(
    seq: int, state: PeerState = RUNS, *, leads: bool = False, learner: bool = False
) -> ObservedMember:
    url = f"https://10.0.0.{seq}"
    member = Member(seq + 0xAB00, f"etcd-{seq}", (f"{url}:2380",), (f"{url}:2379",), learner)
    return looked_at(member, state, leads)


@pytest.mark.parametrize(
    ("state", "is_own", "expected"),
    [
        (
            member_state(1),
            True,
            "  etcd-1  000000000000ab01 voter   runs, this one at https://10.0.0.1:2380",
        ),
        (
            member_state(2, leads=True),
            False,
            "  etcd-2  000000000000ab02 leader  runs at https://10.0.0.2:2380",
        ),
        (
            member_state(3, PeerState(UNREACHABLE, "no connection"), learner=True),
            False,
            (
                "  etcd-3  000000000000ab03 learner unreachable (no connection) at"
                " https://10.0.0.3:2380"
            ),
        ),
    ],
)
def test_member_row_shows_id_role_and_state(
    state: ObservedMember, is_own: bool, expected: str
) -> None:
    assert status.format_row(state, is_own=is_own) == expected


def test_unstarted_member_is_shown_without_a_name() -> None:
    member = Member(255, "", ("https://10.0.0.9:2380",), ())
    line = status.format_row(looked_at(member, PeerState(NOT_RUNNING), leads=False), is_own=False)
    assert line == "  -       00000000000000ff voter   not-running at https://10.0.0.9:2380"


@pytest.mark.parametrize(
    ("members", "follows", "expected"),
    [
        (
            [member_state(1, leads=True), member_state(2), member_state(3)],
            True,
            "3 of 3 voters up (quorum 2); etcd-1 leads",
        ),
        (
            [
                member_state(1),
                member_state(2, PeerState(NOT_RUNNING)),
                member_state(3, PeerState(UNREACHABLE)),
            ],
            False,
            "1 of 3 voters up (quorum 2); no leader; away: etcd-2, etcd-3",
        ),
        (
            [member_state(1), member_state(2, PeerState(UNREACHABLE)), member_state(3)],
            True,
            "2 of 3 voters up (quorum 2); the leader does not answer here; away: etcd-2",
        ),
        (
            [member_state(1, leads=True), member_state(2, PeerState(NOT_RUNNING), learner=True)],
            True,
            "1 of 1 voters up (quorum 1); etcd-1 leads; away: etcd-2",
        ),
    ],
)
def test_summary_shows_quorum_leader_and_missing_members(
    members: list[ObservedMember], follows: bool, expected: str
) -> None:
    assert status.describe_quorum(members, follows=follows) == expected


def unit(active: str = "active", **changes: Any) -> UnitState:
    values = {
        "sub": "running",
        "restarts": 0,
        "has_job": False,
        "main_pid": 1,
        "needs_reload": False,
        "drop_ins": (),
        "since": "today",
        "enabled": True,
    }
    return UnitState(active, **{**values, **changes})


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        (unit(), "etcd.service is active (running) since today"),
        (
            unit("inactive", sub="dead", enabled=False),
            "etcd.service is inactive (dead); does not start at boot",
        ),
        (
            unit(restarts=3, drop_ins=("/a", str(boot_drop_in.drop_in(Paths("etcd"))), "/b")),
            (
                "etcd.service is active (running) since today, restarted 3 times by systemd;"
                " changed by /a, /b"
            ),
        ),
    ],
)
def test_unit_line_shows_state_restarts_and_drop_ins(state: UnitState, expected: str) -> None:
    assert describe.unit(Paths("etcd"), state) == expected


def test_unit_line_does_not_list_the_agents_own_drop_ins(machine) -> None:
    paths = machine.paths
    pinned = unit_pin.drop_in(paths, paths.unit)
    machine.write(pinned, unit_pin.render(paths, paths.unit))
    own = map(str, (pinned, boot_drop_in.drop_in(paths), user_namespaces.drop_in(paths)))
    state = UnitState("active", "running", 0, True, 1, False, (*own, "/a"), "", False)
    assert describe.unit(paths, state).partition("; changed by ")[2] == "/a"


@pytest.mark.parametrize(
    ("stage", "state", "has_crashed", "expected"),
    [
        (JOINED, unit(), False, ""),
        (JOINED, unit("failed"), True, ""),
        (JOINED, unit("failed"), False, "`journalctl -u etcd.service` shows why it is down"),
        (REMOVED, unit("failed"), False, "raise etcd_rejoin on its host"),
        (LOST, unit("failed"), False, ""),
        (JOINING, unit("inactive"), False, ""),
    ],
)
def test_status_suggests_the_next_step(
    stage: str, state: UnitState, has_crashed: bool, expected: str
) -> None:
    instance: Any = SimpleNamespace(paths=SimpleNamespace(unit="etcd.service"))
    result = describe.next_step(instance, stage, state, has_crashed=has_crashed)
    assert expected in result
    assert bool(result) == bool(expected)


def test_a_machine_without_an_instance_does_not_pass_for_healthy(system):
    system.refuses("status", "this machine has no instance")


@pytest.mark.parametrize(
    ("harm", "line"),
    [
        (lambda etcd: etcd.down.update({2, 3}), "1 of 3 voters up"),
        (lambda etcd: etcd.running.clear(), "will be used at the next start"),
        (lambda etcd: etcd.paths.configuration.unlink(), "are missing; `pulumi up` creates them"),
    ],
)
def test_the_exit_status_shows_a_problem(joined, etcd, capsys, harm, line):
    joined.run("status")
    harm(etcd)
    with pytest.raises(SystemExit, match="1"):
        joined.run("status")
    assert line in capsys.readouterr().out


def test_an_instance_that_is_removed_meanwhile_is_not_described(etcd, monkeypatch, capsys):
    monkeypatch.setattr(status.ProbeTarget, "find", lambda _: None)
    etcd.refuses("status", "the instance of cluster etcd was removed just now")
    assert capsys.readouterr().out == ""


def test_an_edited_configuration_is_named(joined, capsys):
    with joined.paths.configuration.open("a") as file:
        file.write("log-level: debug\n")
    joined.run("status")
    assert "changed by hand" in capsys.readouterr().out


def test_the_peers_are_not_blamed_for_a_broken_certificate(joined, monkeypatch, capsys):
    monkeypatch.setattr(ssl.SSLContext, "load_cert_chain", Mock(side_effect=OSError("broken")))
    with pytest.raises(SystemExit, match="1"):
        joined.run("status")
    assert "unknown: the member's certificate" in capsys.readouterr().out.splitlines()[-1]
