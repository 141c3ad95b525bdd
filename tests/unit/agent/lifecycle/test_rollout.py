"""The rollout of new files to a member: its steps, their order, and when it is refused."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.lifecycle import rollout
from etcd_component.agent.member.installation import drift
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.runtime.options import RolloutOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.errors import AnswerTimeout, CertificateRefused, EtcdError
from etcd_component.etcd_api.members import Member, MemberStatus, Versions
from etcd_component.shared.adoption.adoption_record import SWITCHING, NodeAdoption
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.machine.paths import Paths
from etcd_component.shared.members.gate import Pass
from etcd_component.shared.members.version import Survey
from etcd_component.shared.protocol.result import Result
from tests.unit.agent.fake_cluster import UNIT, VERSION
from tests.unit.agent.fake_etcd import instance
from tests.unit.agent.fake_members import FakeSession
from tests.unit.helpers.codes import Code, refuses
from tests.unit.helpers.etcd.observed import answering

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

OWN = Member(1, "etcd-1", ("https://one:2380",), ("https://one:2379",))
SUCCESSOR = Member(2, "etcd-2", ("https://m2:2380",), ("https://m2:2379",))
FOLLOWS, LEADS = Pass(OWN, False, SUCCESSOR), Pass(OWN, True, SUCCESSOR)
ALONE = Pass(OWN, True, None)


@dataclass
class Steps:
    """Records the steps of a rollout instead of executing them."""

    performed: list[str] = field(default_factory=list)
    active: Iterator[bool] = field(default_factory=lambda: iter([True] * 9))
    passes: Iterator[Pass | None] = field(default_factory=lambda: iter([FOLLOWS] * 9))
    current_version: str = "3.6.16"
    up_to_date: bool = False
    old_entries: bool = False
    took_a_while: bool = False
    session: FakeSession = field(default_factory=lambda: FakeSession("https://one:2379"))
    survey: Survey = field(
        default_factory=lambda: Survey(
            (answering("etcd-2", healthy=True).with_versions(Versions("3.6.16", "3.6.0", "")),)
        )
    )
    fault: str = ""

    def recorder(self, name: str, result: object = None) -> Any:
        def step(*_: object) -> Any:
            self.performed.append(name)
            return result

        return step

    def do(self, version: str = "3.6.16", *, of: Instance | None = None, **options: Any) -> None:
        run: Any = SimpleNamespace(
            options=RolloutOptions(version=version, **options),
            waits=Waits(survey=0),
            result=Result(),
        )
        session: Any = self.session
        update = rollout.Rollout(run, of or instance(), session)
        self.result = update.run.result
        update.do(node_state.read(update.paths))

    @property
    def handed_over(self) -> bool:
        return any("transfer" in method for method, _, _ in self.session.calls)


@pytest.fixture
def steps(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Steps:
    result = Steps()

    def gate(*_: object, **__: object) -> Pass | None:
        result.performed.append("gate")
        return next(result.passes)

    rollout_functions: dict[str, Any] = {
        "gate.pass_gate": gate,
        "gate.await_reconnection": result.recorder("await_reconnection", OWN),
        "compose": result.recorder("compose"),
        "await_survey": lambda *_: (result.survey, result.fault),
        "is_composed": lambda *_: True,
    }
    for name, function in rollout_functions.items():
        monkeypatch.setattr(f"etcd_component.agent.lifecycle.rollout.{name}", function)
    functions: dict[str, Any] = {
        "system.systemd.is_active": lambda _: next(result.active),
        "upgrade.version_change.own_version": lambda *_: result.current_version,
        "upgrade.version_change.confirm": result.recorder("confirm"),
        "upgrade.version_switch.switch": result.recorder("switch"),
        "upgrade.old_entries.needs_raft_snapshot": lambda *_: result.old_entries,
        "upgrade.old_entries.snapshot_to_leave_behind": result.recorder("leave behind"),
        "upgrade.downgrade.begin": lambda *_: result.recorder("downgrade")() or result.took_a_while,
        "upgrade.downgrade.cancel": result.recorder("call off"),
        "upgrade.snapshot.ensure": lambda *_: result.recorder("snapshot")() or result.took_a_while,
        "member.process.readiness.restart_member": result.recorder("restart"),
        "member.process.readiness.await_member": result.recorder("await"),
        "member.process.readiness.record_joined": result.recorder("remember"),
        "member.installation.software.link_version": result.recorder("link"),
        "member.installation.software.is_linked": lambda *_: result.up_to_date,
        "member.installation.software.is_program": lambda _: True,
        "member.data.space.has_alarm": lambda *_: False,
        "member.process.start.is_up_to_date": lambda *_: result.up_to_date,
        "member.process.start.fingerprint": lambda _: "0123456789ab",
    }
    for name, function in functions.items():
        monkeypatch.setattr(f"etcd_component.agent.{name}", function)
    monkeypatch.setattr(Paths, "etc", property(lambda paths: tmp_path))
    started = tmp_path / "started"
    started.write_text("noted\n")
    monkeypatch.setattr(Paths, "started", property(lambda paths: started))
    return result


RESTART = ["compose", "link", "restart", "await_reconnection", "confirm"]


def test_an_etcd_with_old_connections_restarts_behind_the_gate_once(steps: Steps) -> None:
    steps.up_to_date, started = True, int(node_state.read(instance().paths).started_at)
    steps.do(started=started - 1)
    assert "restart" not in steps.performed
    steps.do(started=started)
    assert steps.performed[-len(RESTART) - 1 :] == ["gate", *RESTART]


def test_up_to_date_member_is_not_restarted(steps: Steps, capsys: Any) -> None:
    steps.up_to_date = True
    steps.do()
    assert steps.performed == ["await", "remember"]
    assert capsys.readouterr().out == "etcd-1: up to date; no restart\n"


def test_follower_restarts_after_passing_the_gate(steps: Steps, capsys: Any) -> None:
    steps.do()
    assert steps.performed == ["gate", *RESTART]
    assert not steps.handed_over
    assert capsys.readouterr().out == "etcd-1: restarted; voter, in sync\n"


def test_leader_transfers_leadership_before_its_restart(steps: Steps, capsys: Any) -> None:
    steps.passes = iter([LEADS])
    steps.do()
    assert steps.session.calls == [
        ("maintenance/transfer-leadership", {"targetID": "2"}, "https://one:2379")
    ]
    assert capsys.readouterr().out == (
        "etcd-1: restarted after etcd-2 took over as leader; voter, in sync\n"
    )
    assert steps.result == Result(restarted=True, new_leader="etcd-2")


def status_with_leader(leader: int) -> MemberStatus:
    return MemberStatus(1, 7, leader, 5, 9, 9, 1, errors=(), downgrade_target="")


def test_leadership_transfer_succeeds_if_its_answer_was_lost(steps: Steps) -> None:
    steps.passes = iter([LEADS])
    steps.session.error = EtcdError("etcdserver: not leader")
    steps.session.statuses = {"https://one:2379": status_with_leader(SUCCESSOR.id)}
    steps.do()
    assert steps.performed == ["gate", *RESTART]


@pytest.mark.parametrize(
    "status", [status_with_leader(OWN.id), status_with_leader(0), AnswerTimeout("late")]
)
def test_leader_is_not_restarted_if_transfer_fails(
    steps: Steps, status: MemberStatus | AnswerTimeout
) -> None:
    steps.passes = iter([LEADS])
    steps.session.error = EtcdError("no")
    steps.session.statuses = {"https://one:2379": status}
    with pytest.raises(Refusal, match="is the leader and could not hand over to etcd-2: no"):
        steps.do()
    assert steps.performed == ["gate"]


def test_leadership_transfer_without_an_answer_is_repeated_after_the_gate(steps: Steps) -> None:
    def passes() -> Iterator[Pass]:
        yield LEADS
        steps.session.error = None
        yield LEADS

    steps.passes = passes()
    steps.session.error = AnswerTimeout("no answer in time")
    steps.session.statuses = {"https://one:2379": status_with_leader(OWN.id)}
    steps.do()
    assert steps.performed == ["gate", "gate", *RESTART]
    assert len(steps.session.calls) == 2


def test_member_is_not_restarted_if_no_successor_answers(steps: Steps) -> None:
    steps.passes = iter([LEADS] * 9)
    steps.session.error = AnswerTimeout("no answer in time")
    steps.session.statuses = {"https://one:2379": status_with_leader(OWN.id)}
    with refuses("leader-transfer-failed", successor="etcd-2", error=steps.session.error):
        steps.do()
    assert steps.performed == ["gate"] * 3


def test_single_member_restarts_without_leadership_transfer(steps: Steps) -> None:
    steps.passes = iter([ALONE])
    steps.do()
    assert not steps.handed_over
    assert steps.performed == ["gate", *RESTART]


def test_stopped_member_is_started_without_the_gate(steps: Steps) -> None:
    steps.active = iter([False] * 9)
    steps.do()
    assert steps.performed == RESTART


def test_member_that_started_meanwhile_must_pass_the_gate(steps: Steps) -> None:
    steps.active = iter([False, True, True])
    steps.passes = iter([LEADS])
    steps.do()
    assert steps.performed == ["gate", *RESTART]
    assert steps.handed_over


def test_member_that_stopped_during_the_gate_is_started(steps: Steps) -> None:
    steps.active = iter([True, False, False])
    steps.passes = iter([None])
    steps.do()
    assert steps.performed == ["gate", *RESTART]


def test_member_that_stopped_after_the_gate_transfers_nothing(steps: Steps) -> None:
    steps.active = iter([True, False])
    steps.passes = iter([LEADS])
    steps.do()
    assert not steps.handed_over


def test_rollout_is_refused_if_etcd_version_is_not_installed(
    steps: Steps, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        "etcd_component.agent.member.installation.software.is_program", lambda _: False
    )
    with pytest.raises(Refusal, match=r"etcd 3\.9\.9 is not on this machine"):
        steps.do("3.9.9")
    assert steps.performed == []


def test_rollout_is_refused_if_start_was_not_recorded(steps: Steps) -> None:
    Paths("etcd").started.write_text("")
    with pytest.raises(Refusal, match="so every update would restart it again"):
        steps.do()


# ---- version changes


def test_patch_release_is_installed_without_a_survey(steps: Steps) -> None:
    steps.fault = "no member should be queried"
    steps.do("3.6.17")
    assert steps.performed == ["gate", "switch", "await_reconnection", "confirm"]


@pytest.mark.parametrize("took_a_while", [False, True])
def test_minor_upgrade_takes_a_snapshot_first(steps: Steps, took_a_while: bool) -> None:
    steps.took_a_while = took_a_while
    steps.do("3.7.3")
    second_gate = ["gate"] if took_a_while else []
    assert steps.performed == [
        "gate",
        "call off",
        "snapshot",
        *second_gate,
        "switch",
        "await_reconnection",
        "confirm",
    ]


def test_upgrade_in_progress_takes_no_second_snapshot(steps: Steps) -> None:
    upgraded = answering("etcd-3", healthy=True).with_versions(Versions("3.7.3", "3.6.0", ""))
    steps.survey = Survey((*steps.survey.members, upgraded))
    steps.do("3.7.3")
    assert steps.performed == ["gate", "call off", "switch", "await_reconnection", "confirm"]


@pytest.mark.parametrize("took_a_while", [False, True])
def test_downgrade_prepares_the_data_first(steps: Steps, took_a_while: bool) -> None:
    steps.took_a_while = took_a_while
    steps.do("3.5.35")
    second_gate = ["gate"] if took_a_while else []
    assert steps.performed == [
        "gate",
        "downgrade",
        *second_gate,
        "switch",
        "await_reconnection",
        "confirm",
    ]


def test_gate_is_checked_again_after_a_long_snapshot(steps: Steps) -> None:
    """The member became the leader in the meantime."""
    steps.took_a_while = True
    steps.passes = iter([FOLLOWS, LEADS])
    steps.do("3.7.3")
    assert steps.handed_over


def test_version_change_is_refused_while_a_member_is_unhealthy(steps: Steps) -> None:
    steps.fault = "etcd-2 is unhealthy"
    with pytest.raises(Refusal, match="etcd-1 is not restarted: etcd-2 is unhealthy"):
        steps.do("3.7.3")
    assert steps.performed == ["gate"]


def test_raft_snapshot_is_forced_before_upgrade_with_old_entries(steps: Steps) -> None:
    steps.old_entries = True
    steps.passes = iter([LEADS, FOLLOWS])
    steps.do("3.7.3")
    assert steps.handed_over
    assert steps.performed[-5:] == [
        "leave behind",
        "gate",
        "switch",
        "await_reconnection",
        "confirm",
    ]


# ---- files changed by hand


@pytest.mark.parametrize(
    ("declared", "warned"), [("", False), ("0123456789ab", False), ("ba9876543210", True)]
)
def test_rollout_warns_of_files_changed_by_hand(
    steps: Steps, capsys: Any, declared: str, warned: bool
) -> None:
    steps.up_to_date = True
    steps.do(to=declared)
    assert ("was changed by hand" in capsys.readouterr().out) is warned


def test_rollout_warns_of_edited_etcd_configuration(
    steps: Steps, capsys: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("etcd_component.agent.lifecycle.rollout.is_composed", lambda *_: False)
    steps.do(to="0123456789ab")
    # Before the restart, the file still belongs to the former version.
    assert "by hand" not in capsys.readouterr().out
    steps.up_to_date = True
    steps.do(to="0123456789ab")
    assert "was changed by hand" in capsys.readouterr().out


def test_rollout_is_refused_if_its_files_were_not_delivered(steps, monkeypatch):
    """Happens with `--target`; the next update would find no change and restart no member."""
    monkeypatch.setattr("os.fchown", lambda *_: None)
    steps.up_to_date = True
    target = instance()
    target.paths.settings.write_text("name: etcd-1\n")
    for step in ("config", "tls"):
        drift.record_checksums(target.paths, step, [target.paths.settings])
    with pytest.raises(Refusal, match="etcd-1-config or etcd-1-tls was left out"):
        steps.do(of=target, to="ba9876543210")
    assert steps.performed == []
    steps.do(of=target, to="0123456789ab")


# ---- change of the peer port


def test_new_peer_url_is_announced_before_the_restart(
    steps: Steps, monkeypatch: pytest.MonkeyPatch
) -> None:
    new_url = "https://one:2390"
    moving = replace(instance(), new_peer_url=new_url)
    moving.paths.former_peer_url.write_text(f"{moving.peer_url}\n")
    monkeypatch.setattr(Instance, "load", classmethod(lambda cls, paths: instance()))

    def change(session: Any, of: Instance, seconds: float, method: str, body: Any) -> None:
        steps.performed.append(f"{method} {body['ID']} {body['peerURLs'][0]}")
        steps.session.member_list = (replace(OWN, peer_urls=(new_url,)), SUCCESSOR)

    monkeypatch.setattr("etcd_component.agent.etcd.membership.change", change)
    monkeypatch.setattr(FakeSession, "members", FakeSession.list_members, raising=False)
    monkeypatch.setattr(FakeSession, "waits", Waits(), raising=False)
    steps.session.member_list = (OWN, SUCCESSOR)
    steps.do(of=moving)
    assert steps.performed == ["gate", f"update 1 {new_url}", *RESTART]
    assert not moving.paths.former_peer_url.exists()


# ---- founders that have not joined yet


def take_part(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, *names: str) -> bool:
    monkeypatch.setattr(Paths, "etc", property(lambda paths: tmp_path))
    files = {"membership.yaml": "initial-cluster-state: new\n", "left": "", "joined": ""}
    for name in names:
        (tmp_path / name).write_text(files.get(name, ""))
    if "joined" in names:
        (tmp_path / "membership.yaml").write_text("# Joined\n")
    if "data" in names:
        (tmp_path / "member" / "wal").mkdir(parents=True)
        (tmp_path / "member" / "wal" / "0.wal").touch()
    starts: list[object] = []
    monkeypatch.setattr(
        "etcd_component.agent.member.process.readiness.start_member",
        lambda *arguments: starts.append(arguments),
    )
    run: Any = SimpleNamespace(waits=Waits())
    client: Any = None
    founder = replace(instance(), data=tmp_path)
    rollout._await_founder(run, founder, node_state.read(founder.paths), client)
    return bool(starts)


@pytest.mark.parametrize(
    ("names", "waits"),
    [
        (("membership.yaml", "data"), True),
        # Without data, it would bootstrap again; without membership, it cannot start.
        (("membership.yaml",), False),
        (("data",), False),
        (("membership.yaml", "data", "left"), False),
        (("membership.yaml", "data", "joined"), False),
    ],
)
def test_rollout_waits_for_founder_that_started_but_has_not_joined(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, names: tuple[str, ...], waits: bool
) -> None:
    assert take_part(monkeypatch, tmp_path, *names) is waits


# ---- the whole command


def test_a_member_is_restarted_once(etcd):
    for _ in range(2):
        etcd.run("rollout")
    assert etcd.changes == ["restart"]
    assert etcd.is_turn_released


def test_a_member_of_a_former_unit_is_not_restarted(etcd):
    markers.note_adoption(etcd.paths, NodeAdoption("ab", SWITCHING))
    etcd.refuses("rollout", "belongs to its former unit")


def test_a_member_that_has_left_is_not_started(etcd):
    etcd.running.clear()
    markers.note_left(etcd.paths, ())
    etcd.refuses("rollout", Code("start-after-leaving"))


def test_a_member_is_not_restarted_while_another_is_down(etcd):
    etcd.down = {3}
    etcd.refuses("rollout", r"could lose its quorum: etcd-3.*\[rule: voter-is-down]")


@pytest.mark.parametrize("down", [set(), {3}])
def test_a_member_is_not_restarted_while_another_has_the_turn(etcd, down):
    etcd.turn_holder, etcd.down = "etcd-3", down
    etcd.refuses("rollout", "etcd-3 still holds the restart lock")


def test_a_member_is_not_restarted_if_no_majority_grants_its_turn(etcd):
    etcd.fail("lease/keepalive")
    etcd.refuses("rollout", Code("turn-not-confirmed"))


def test_a_member_is_not_restarted_once_its_turn_has_expired(etcd):
    etcd.leader, etcd.stalls_while = 1, "transferring the leadership"
    etcd.refuses("rollout", Code("turn-not-confirmed"), ["transfer-leadership 2"])


def test_a_full_disk_ends_the_rollout_without_a_wait(etcd):
    etcd.free_mib = 1
    etcd.refuses("rollout", "etcd-1 is not restarted: .*disk")


def test_a_member_is_not_restarted_while_nospace_cannot_be_checked(etcd):
    etcd.alarms = [(1, "NOSPACE")]
    etcd.after("maintenance/alarm", lambda: etcd.fail("maintenance/alarm"))
    etcd.refuses("rollout", "NOSPACE cannot be checked")


def test_a_member_without_its_settings_keeps_its_configuration(etcd):
    before = etcd.paths.configuration.read_text()
    etcd.paths.settings.unlink()
    etcd.refuses("rollout", Code("settings-file-missing", settings=etcd.paths.settings))
    assert etcd.paths.configuration.read_text() == before


def test_the_rollout_ends_at_a_member_that_does_not_come_back(etcd):
    etcd.crashing = {UNIT}
    etcd.refuses("rollout", "does not become ready: it exited", ["restart"])


def test_the_rollout_ends_at_a_member_that_is_no_longer_listed(etcd):
    etcd.after("restart", lambda: etcd.members.pop(1))
    etcd.refuses("rollout", Code("not-listed-after-restart"), ["restart"])


def test_the_rollout_ends_at_a_member_that_returns_no_member_list(etcd):
    etcd.after("restart", lambda: etcd.fail("/members"))
    etcd.refuses("rollout", "does not return its member list", ["restart"])


def test_the_names_of_peers_are_checked_from_the_first_rollout_on(etcd):
    markers.accept_any_peer_name(etcd.paths)
    etcd.run("rollout")
    assert not etcd.state.accepts_any_peer_name


@pytest.fixture
def new_port(etcd):
    """The cluster knows etcd-1 at its former peer port."""
    former = "https://10.0.0.1:2390"
    markers.begin_port_change(etcd.paths, former)
    etcd.members[1]["peerURLs"] = [former]
    return etcd


def test_a_member_keeps_its_port_until_the_cluster_has_the_new_one(new_port):
    new_port.fail("cluster/member/update")
    new_port.refuses("rollout", "updating the peer URL of etcd-1")


def test_no_port_is_announced_for_a_member_that_was_removed_meanwhile(new_port):
    new_port.after("maintenance/status", lambda: new_port.members.pop(1))
    new_port.refuses("rollout", "cannot be announced")


@pytest.fixture
def locked_out(etcd):
    """etcd-1 runs with a CA that has expired, and has the files of a new one."""
    etcd.machine.write(etcd.paths.pki / "former-ca", "1\n")
    etcd.fail("/readyz")
    return etcd


def test_a_member_with_a_new_ca_leaves_the_wait_for_a_quorum_to_the_last_one(locked_out):
    locked_out.answer("/version", CertificateRefused("unknown ca"), at=3)
    locked_out.run("rollout")
    assert locked_out.changes == ["restart"]


def test_a_member_with_a_new_ca_must_be_ready_before_its_version_changes(locked_out):
    locked_out.install("3.6.17")
    locked_out.refuses("rollout", "does not become ready", ["restart"], version="3.6.17")


def test_a_repeated_rollout_still_waits_for_the_version_of_the_cluster(etcd):
    etcd.run("rollout")
    markers.begin_version_change(etcd.paths, "3.5.35", "")
    etcd.answer("/version", {"etcdserver": "3.6.16", "etcdcluster": "3.5.0"})
    etcd.refuses("rollout", Code("cluster-version-unchanged", cluster_minor="3.5"), ["restart"])
    assert etcd.state.former_version


def test_a_member_that_is_up_to_date_needs_no_room_for_a_new_configuration(etcd):
    etcd.run("rollout")
    before = etcd.paths.configuration.stat().st_ino
    etcd.run("rollout")
    assert etcd.paths.configuration.stat().st_ino == before


def test_the_gate_waits_anew_after_the_defragmentation_of_another_member(etcd):
    etcd.waits.update(gate=2, busy=9)
    etcd.metrics[3]["etcd_disk_defrag_inflight"] = 1
    etcd.fail("/readyz", at=3)
    etcd.at(3, etcd.metrics.clear)
    etcd.at(4, lambda: etcd.answer("/readyz", "ok", at=3))
    etcd.run("rollout")
    assert etcd.changes == ["restart"]


def test_a_member_that_is_ahead_of_the_quorum_is_named_as_the_only_copy(etcd):
    etcd.crashing = {UNIT}
    etcd.metrics[2]["etcd_server_proposals_committed_total"] = 5
    etcd.refuses("rollout", "holds acknowledged writes .* THE ONLY COPY", ["restart"])


def test_repair_is_refused_if_its_files_were_not_delivered(etcd):
    etcd.refuses("rollout", "was left out", version=VERSION, to="ba9876543210", repair=1)


def test_member_that_fails_at_the_gate_does_not_wait_for_the_versions_of_the_others(steps):
    steps.passes, steps.active, steps.fault = iter([None]), iter([True, False]), "etcd-1 is down"
    steps.do("3.7.3")
    assert "switch" in steps.performed


def test_a_refused_first_rollout_does_not_overwrite_a_change_by_hand(etcd):
    markers.accept_any_peer_name(etcd.paths)
    edited = f"{etcd.paths.configuration.read_text()}log-level: debug\n"
    etcd.paths.configuration.write_text(edited)
    etcd.down = {3}
    etcd.refuses("rollout", "could lose its quorum")
    assert etcd.paths.configuration.read_text() == edited


def test_a_rollout_without_a_repair_keeps_the_number_of_the_last_one(etcd):
    etcd.run("rollout", repair=2)
    etcd.run("rollout")
    assert etcd.state.repair_done == 2


def test_member_that_could_not_start_again_is_not_restarted(etcd, doomed):
    etcd.leader = 1
    etcd.refuses("rollout", "its WAL is gone. Fix: do not stop it, and take a backup now")
    assert etcd.is_turn_released


def test_a_founder_that_started_before_the_others_is_recorded_as_a_member(etcd):
    markers.note_membership(etcd.paths, "initial-cluster-state: new\n")
    etcd.run("rollout")
    assert etcd.state.has_joined
