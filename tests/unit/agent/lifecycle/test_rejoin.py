"""Rejoin: when a member may set its data aside, and what is recorded."""

from __future__ import annotations

from types import SimpleNamespace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_component.agent.decide.node_state import Replaced
from etcd_component.agent.decide.peer_reports import FORMED, NOT_RUNNING, PeerState
from etcd_component.agent.etcd.session import Session
from etcd_component.agent.lifecycle import rejoin
from etcd_component.agent.member.checks import divergence
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.probes import crash
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.instance import Instance
from etcd_component.agent.system import host, systemd
from etcd_component.agent.upgrade import version_change
from etcd_component.etcd_api.members import Member
from etcd_component.shared.machine.paths import Paths
from tests.unit.agent.fake_cluster import CLUSTER_ID
from tests.unit.helpers.codes import Code, refused_as, refuses

if TYPE_CHECKING:
    from pathlib import Path

PEERS = "etcd-1=https://10.0.0.1:2380,etcd-2=https://10.0.0.2:2380"
MEMBERS = tuple(
    Member(seq, f"etcd-{seq}", (f"https://10.0.0.{seq}:2380",), (f"https://10.0.0.{seq}:2379",))
    for seq in (1, 2, 3)
)


class Others:
    """Two healthy other members."""

    def __init__(self) -> None:
        self.state = FORMED
        self.led = {"https://10.0.0.1:2379", "https://10.0.0.2:2379"}
        self.members_there = MEMBERS

    def probe(self, url: str) -> PeerState:
        return PeerState(self.state)

    def members(self, url: str) -> tuple[Member, ...]:
        return self.members_there

    def has_leader(self, url: str) -> bool:
        return url in self.led

    def text(self, url: str, path: str, seconds: float) -> str:
        return f"etcd_mvcc_db_total_size_in_bytes {20 << 20}\netcd_server_quota_backend_bytes 1e9\n"


class Login(Session):
    """The session of root, with the status of the member that it is connected to."""

    def __init__(self, client: Any) -> None:
        self.client = client

    def choose(self, urls: list[str]) -> None:
        self.endpoint = urls[0]

    def status(self) -> Any:
        return SimpleNamespace(size=10 << 20, index=100, cluster_id=0xAB)


@pytest.fixture
def instance(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Instance:
    monkeypatch.setattr("etcd_component.shared.machine.paths.CONFIGURATIONS", tmp_path / "etc")
    monkeypatch.setattr("os.fchown", lambda *_: None)
    monkeypatch.setattr(systemd, "show", lambda _: SimpleNamespace(is_active=False))
    monkeypatch.setattr(systemd, "systemctl", lambda *_: True)
    monkeypatch.setattr(systemd, "journal", lambda *_, **__: '"cluster-id":"ab"')
    monkeypatch.setattr(version_change, "refuse_to_join_another_minor", lambda *_: None)
    monkeypatch.setattr(host, "free_mib", lambda _: 202)
    monkeypatch.setattr(crash, "observe", lambda *_: crash.Crash("tocommit(12)"))
    data, url = tmp_path / "data", "https://10.0.0.3:2380"
    (tmp_path / "etc" / "etcd").mkdir(parents=True)
    (data / "member" / "wal").mkdir(parents=True)
    (data / "member" / "wal" / f"{0:016x}-{5:016x}.wal").touch()
    result = Instance(Paths("etcd"), "etcd-3", data, data, url, url, "https://10.0.0.3:2379")
    result.paths.settings.write_text("name: etcd-3\nquota-backend-bytes: 1000000000\n")
    return result


def run(number: int = 1) -> Any:
    return SimpleNamespace(options=SimpleNamespace(rejoin=number, peers=PEERS))


def set_aside(instance: Instance, others: Others) -> None:
    rejoin.set_data_aside(
        run(), instance, node_state.read(instance.paths), Login(others), None, "it failed"
    )


def test_rejoin_keeps_former_data_and_records_the_copy(
    instance: Instance, capsys: pytest.CaptureFixture[str]
) -> None:
    set_aside(instance, Others())
    copy = rejoin.find_kept_copy(node_state.read(instance.paths), 1)
    assert copy is not None
    assert copy.name.startswith("member.before-rejoin-")
    assert (copy / "wal").is_dir()
    assert not instance.holds_member
    # Even if this run is interrupted, the instance never bootstraps again.
    assert node_state.read(instance.paths).has_joined
    output = capsys.readouterr().out
    assert output.startswith(f"etcd-3: it failed (tocommit(12)); its data was moved to {copy}")
    assert node_state.read(instance.paths).rejoin_done == 0
    rejoin.note_done(run(), instance, node_state.read(instance.paths))
    assert node_state.read(instance.paths).rejoin_done == 1
    assert not instance.paths.rejoin_begun.exists()
    assert f"its former data is kept in {copy}" in capsys.readouterr().out
    rejoin.note_done(run(), instance, node_state.read(instance.paths))
    assert capsys.readouterr().out == ""


def test_kept_copy_belongs_to_one_rejoin_generation(instance: Instance) -> None:
    assert rejoin.find_kept_copy(node_state.read(instance.paths), 1) is None
    record = instance.paths.rejoin_begun
    record.write_text(f"1 {instance.data}/member.before-rejoin-x\n")
    assert rejoin.find_kept_copy(node_state.read(instance.paths), 1) is None
    (instance.data / "member.before-rejoin-x").mkdir()
    assert (
        rejoin.find_kept_copy(node_state.read(instance.paths), 1)
        == instance.data / "member.before-rejoin-x"
    )
    assert rejoin.find_kept_copy(node_state.read(instance.paths), 2) is None
    record.write_text("1\n")
    assert rejoin.find_kept_copy(node_state.read(instance.paths), 1) is None


def test_rejoin_is_refused_when_the_machine_is_the_cause(
    instance: Instance, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(crash, "observe", lambda *_: crash.Crash("no space left"))
    check_refusal(instance, Others(), "new data would not fix that: no space left")


def test_rejoin_is_refused_when_no_other_member_answers(instance: Instance) -> None:
    others = Others()
    others.state = NOT_RUNNING
    check_refusal(
        instance,
        others,
        r"cannot run with its data \(it failed \(tocommit.*\n  - etcd-1 at .*not-r",
    )


def test_rejoin_is_refused_when_other_voters_lack_quorum(instance: Instance) -> None:
    others = Others()
    others.led = {"https://10.0.0.1:2379", "https://10.0.0.3:2379"}
    check_refusal(
        instance,
        others,
        Code(
            "rejoin-without-quorum", quorum=2, voters=3, healthy=1, unhealthy=" (unhealthy: etcd-2)"
        ),
    )


def test_rejoin_counts_unstarted_voter_as_unhealthy(instance: Instance) -> None:
    others = Others()
    others.members_there = (MEMBERS[0], Member(2, "", ("https://10.0.0.2:2380",), ()), MEMBERS[2])
    check_refusal(instance, others, Code("rejoin-without-quorum", quorum=2, voters=3, healthy=1))


def test_rejoin_is_refused_with_a_quota_below_the_data_of_the_others(instance: Instance) -> None:
    instance.paths.settings.write_text(f"quota-backend-bytes: {16 << 20}\n")
    check_refusal(instance, Others(), "etcd-3 was not added: .* Set etcd_quota: 27MiB or more")


def test_rejoin_is_refused_without_space_for_second_copy(
    instance: Instance, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(host, "free_mib", lambda _: 201)
    check_refusal(instance, Others(), "only 201 MiB are free .* needs 202 MiB")
    monkeypatch.setattr(host, "has_inodes", lambda _: False)
    check_refusal(instance, Others(), "out of inodes")


def test_rejoin_warns_of_entries_that_only_this_member_has(
    instance: Instance, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (instance.data / "member" / "wal" / f"{1:016x}-{101:016x}.wal").touch()
    set_aside(instance, Others())
    assert "it has entries up to 101, the others only up to 100" in capsys.readouterr().out


def check_refusal(instance: Instance, others: Others, expected: Code | str) -> None:
    with refused_as(expected):
        set_aside(instance, others)
    assert instance.holds_member
    assert data_directory.state(instance.data) == "whole"
    assert not instance.paths.rejoin_begun.exists()
    assert not node_state.read(instance.paths).has_joined


def test_no_rejoin_is_begun_while_a_disk_is_mounted_in_the_data(instance, monkeypatch) -> None:
    wal = host.Mount(str(instance.data / "member/wal"), "ext4", frozenset())
    monkeypatch.setattr(host, "mounts", lambda *_: [wal])
    before = node_state.read(instance.paths)
    with refuses("mount-within-data"):
        set_aside(instance, Others())
    assert node_state.read(instance.paths) == before


# ---- the whole command


@pytest.mark.parametrize("alarms", [[], [(3, "CORRUPT")], [(1, "NOSPACE")]])
def test_a_member_that_runs_with_its_data_keeps_it(etcd, alarms):
    etcd.alarms = alarms
    etcd.run("join", rejoin=1)
    assert etcd.changes == []


def test_a_corrupt_member_is_replaced_although_it_runs(etcd):
    etcd.alarms = [(1, "CORRUPT")]
    etcd.run("join", rejoin=1)
    assert etcd.changes == [
        "stop",
        "remove 1",
        "disarm 1",
        "add 1",
        "start",
        "restart",
        "promote 1",
    ]


@pytest.mark.parametrize("method", ["maintenance/alarm", "maintenance/status"])
def test_data_stays_in_place_while_the_others_cannot_be_queried(etcd, method):
    etcd.alarms = [(1, "CORRUPT")]
    etcd.fail(method)
    etcd.refuses("join", "failed. No changes were made", rejoin=1)
    assert etcd.instance.holds_member


def test_data_that_a_restore_has_replaced_is_not_started_for_a_trial(etcd):
    etcd.running.clear()
    markers.note_replaced(etcd.paths, Replaced(CLUSTER_ID, 1, "etcd-2"))
    etcd.refuses("join", "cannot run with its data", rejoin=1)


def test_a_lower_number_does_not_make_a_finished_rejoin_due_again(etcd):
    markers.note_rejoin_done(etcd.paths, 2)
    etcd.run("join", rejoin=1)
    assert etcd.state.rejoin_done == 2


def test_the_only_member_is_not_stopped_while_it_starts(etcd):
    markers.note_peers(etcd.paths, ())
    etcd.is_starting = True
    etcd.refuses("join", "no other member answers", rejoin=1)


def test_a_member_that_becomes_ready_meanwhile_is_not_stopped(etcd):
    etcd.is_starting, etcd.down = True, {1}
    etcd.at(0.5, lambda: setattr(etcd, "is_starting", False))
    etcd.at(1, etcd.down.clear)
    etcd.run("join", rejoin=1)
    assert etcd.changes == []


def test_a_member_that_is_down_has_crashed_no_leader_to_wait_for(etcd):
    etcd.running, etcd.down = set(), {3}
    assert (divergence.find_evidence_before_rejoin(etcd.instance), etcd.now) == ("", 0)


def test_a_member_with_diverged_data_is_not_started_with_it(etcd, monkeypatch):
    etcd.running.clear()
    monkeypatch.setattr(divergence, "find_evidence_before_rejoin", lambda _: "it is ahead")
    etcd.run("join", rejoin=1)
    assert etcd.changes[:2] == ["remove 1", "add 1"]


@pytest.mark.parametrize("has_directory", [True, False])
def test_a_member_that_could_not_start_again_rejoins_on_request(etcd, doomed, has_directory):
    etcd.run("join")
    assert etcd.changes == []
    if not has_directory:
        (etcd.data / "member").rename(etcd.data / "gone")
    etcd.run("join", rejoin=1)
    assert etcd.changes[:3] == ["stop", "remove 1", "add 1"]
    assert etcd.is_turn_released


@pytest.mark.parametrize(
    ("trouble", "value", "message"),
    [
        ("down", {3}, Code("rejoin-without-quorum")),
        ("turn_holder", "etcd-3", "still holds the restart lock"),
        ("stalls_while", "moving the data aside", "keeps running"),
    ],
)
def test_a_member_that_serves_rejoins_only_in_its_turn(etcd, doomed, trouble, value, message):
    setattr(etcd, trouble, value)
    etcd.refuses("join", message, rejoin=1)


def test_a_member_that_serves_waits_for_one_that_is_down_in_its_turn(etcd, doomed, capsys):
    def come_back():
        assert etcd.changes == []
        etcd.turn_holder, etcd.down = "", set()

    etcd.turn_holder, etcd.down = "etcd-3", {3}
    etcd.waits["busy"] = 60
    etcd.at(10, come_back)
    etcd.run("join", rejoin=1)
    assert "waiting, because etcd-3 holds the restart lock" in capsys.readouterr().out
    assert etcd.changes[:3] == ["stop", "remove 1", "add 1"]


def test_a_member_that_serves_keeps_its_data_if_no_voter_confirms_its_turn(etcd, doomed):
    etcd.fail("lease/keepalive")
    before = etcd.state
    etcd.refuses("join", Code("turn-not-confirmed"), rejoin=1)
    assert etcd.state == before


@pytest.mark.parametrize("repair", [0, 1])
def test_a_member_that_serves_without_its_wal_has_not_lost_its_data(etcd, doomed, capsys, repair):
    (etcd.data / "member/wal").rename(etcd.data / "gone")
    etcd.run("join", repair=repair)
    assert etcd.changes == []
    assert "etcd-1: runs" in capsys.readouterr().out
