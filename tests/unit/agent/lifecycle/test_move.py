"""A member that moves: it lags, cannot run, has lost its data, is a copy, or is lost."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from etcd_component.agent.etcd import membership
from etcd_component.agent.fence import record
from etcd_component.agent.lifecycle import move, remove_member
from etcd_component.agent.member.data import data_directory
from etcd_component.agent.member.process import readiness
from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.options import MoveOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.etcd_api.errors import ConnectionRefused
from etcd_component.etcd_api.members import Member
from etcd_component.shared.io.output import Refusal, refuse
from etcd_component.shared.members.peer import Peer
from tests.unit.agent.fake_cluster import UNIT
from tests.unit.agent.fake_machine import machine
from tests.unit.helpers.codes import Code

__all__ = ["machine"]


def member(seq, host):
    return Member(seq, f"etcd-{seq}", (f"https://{host}:2380",), (f"https://{host}:2379",))


FORMER = (member(1, "a"), member(2, "b"), member(3, "c"))
PRESENT = (member(1, "a"), member(2, "y"), member(3, "z"))
OWN = "https://10.0.0.1:2380"
PEERS = f"etcd-1={OWN},etcd-2=https://y:2380,etcd-3=https://z:2380"


@pytest.fixture
def cluster(machine, monkeypatch):
    """etcd-2 and etcd-3 have moved and have a quorum; etcd-1 follows, and is not ready."""
    machine.configure("# Joined\n")
    machine.write(machine.paths.moved_from, "a\n")
    seen = SimpleNamespace(lists={"https://y:2380": PRESENT}, announced=[], waited=[])
    client = SimpleNamespace(members_or_none=seen.lists.get, takes_part="https://y:2379".__eq__)
    session = SimpleNamespace(client=client, choose=lambda _: None, members=lambda: PRESENT)
    monkeypatch.setattr(move.Session, "from_run", lambda _: session)
    monkeypatch.setattr(membership, "change", lambda *given: seen.announced.append(given[-1]))
    monkeypatch.setattr(readiness, "start_member", lambda *_: seen.waited.append("ready"))
    monkeypatch.setattr(readiness, "wait_and_explain", lambda *_: seen.waited.append("tried"))
    monkeypatch.setattr(readiness, "fail_with_diagnosis", lambda *given: refuse(given[-1]))
    return seen


def run(machine, **options):
    options = MoveOptions(peers=PEERS, **options)
    return SimpleNamespace(paths=machine.paths, options=options, waits=Waits(start=0))


@pytest.mark.parametrize(
    ("has_data", "rejoin", "waited"), [(True, 0, ["ready"]), (True, 1, ["tried"]), (False, 1, [])]
)
def test_the_others_learn_the_url_of_a_member_that_is_not_ready(
    machine, cluster, has_data, rejoin, waited
):
    if has_data:
        machine.have_data()
        cluster.lists[OWN] = FORMER
    move.finish(run(machine, rejoin=rejoin))
    assert cluster.announced == [{"ID": "1", "peerURLs": [OWN]}]
    assert cluster.waited == waited
    assert not machine.paths.moved_from.exists()


def test_a_list_without_the_member_is_of_another_cluster(machine, cluster):
    machine.have_data()
    cluster.lists["https://y:2380"] = PRESENT[1:]
    with pytest.raises(Refusal):
        move.finish(run(machine))
    assert not cluster.announced


@pytest.mark.parametrize("step", [move.begin, move.finish])
def test_an_unmounted_disk_does_not_end_the_move(machine, cluster, step):
    with pytest.raises(Refusal, match="Mount its data disk"):
        step(run(machine))
    assert machine.paths.moved_from.exists()


def test_a_restore_ends_the_move(machine, cluster):
    machine.paths.membership.unlink()
    move.begin(run(machine))
    assert not machine.paths.moved_from.exists()


@pytest.mark.parametrize("is_stopped", [True, False])
def test_a_move_starts_no_member_that_a_restore_has_stopped(
    machine, cluster, monkeypatch, is_stopped
):
    """The member would serve the former data beside the restored cluster."""
    machine.have_data()
    machine.write(machine.paths.restore_prepared, "")
    started = []
    monkeypatch.setattr(move, "_refuse_copy", lambda *_: None)
    monkeypatch.setattr(data_directory, "prepare", lambda _: None)
    monkeypatch.setattr(readiness, "start", started.append)
    if is_stopped:
        machine.write(machine.paths.restore_stopped, "")
        with pytest.raises(Refusal, match="cannot move while the restore has not finished"):
            move.begin(run(machine))
    else:
        move.begin(run(machine))
    assert bool(started) is not is_stopped


def test_the_original_of_a_copy_is_found_at_its_former_peer_port(machine, cluster, monkeypatch):
    def connect(url, *_):
        if url != "https://etcd-1:2480":
            raise ConnectionRefused("connection refused")
        return SimpleNamespace(served_certificate=lambda _: b"")

    machine.have_data()
    original = Member(1, "etcd-1", ("https://a:2480",), ("https://a:2379",))
    record.note_members(machine.paths, 7, [original])
    monkeypatch.setattr(move, "client_context", lambda *_: None)
    monkeypatch.setattr(move, "Connection", connect)
    monkeypatch.setattr(data_directory, "prepare", lambda _: None)
    with pytest.raises(Refusal, match="still runs on a"):
        move.begin(run(machine))


def test_a_copy_is_disabled_and_the_next_one_gets_its_owner(machine, cluster, monkeypatch):
    machine.have_data()
    prepared, former = [], SimpleNamespace(served_certificate=lambda _: b"")
    monkeypatch.setattr(move, "client_context", lambda *_: None)
    monkeypatch.setattr(move, "Connection", lambda *_: former)
    monkeypatch.setattr(data_directory, "prepare", prepared.append)
    with pytest.raises(Refusal, match="still runs on a"):
        move.begin(run(machine))
    assert machine.systemctl_calls[-1] == ("disable", "-q", machine.paths.unit)

    def silent(_):
        raise ConnectionRefused("connection refused")

    former.served_certificate = silent
    move.begin(run(machine))
    assert len(prepared) == 1
    assert ("enable", "-q", machine.paths.unit) in machine.systemctl_calls


@pytest.mark.parametrize(
    ("host", "declared", "found"),
    [("c", (), FORMER[2]), ("z", (), FORMER[2]), ("z", ("etcd-3",), None)],
)
def test_a_lost_member_is_found_by_either_address(host, declared, found):
    lost = Peer("etcd-3", f"https://{host}:2380")
    assert remove_member.find_lost_member(lost, FORMER, declared) == found


# ---- the whole commands

MOVED = f"etcd-1={OWN}"


@pytest.fixture
def moving(etcd):
    """The cluster knows etcd-1, which still runs, at 10.0.0.9."""
    markers.begin_move(etcd.paths, "10.0.0.9")
    etcd.members[1]["peerURLs"] = ["https://10.0.0.9:2380"]
    return etcd


def test_a_member_is_started_again_and_announced(moving):
    for step in ("move-start", "move"):
        moving.run(step, peers=MOVED)
    assert moving.changes == ["stop", "start", "update 1"]
    assert moving.is_turn_released


@pytest.mark.parametrize("step", ["move-start", "move"])
def test_a_member_that_is_not_moving_is_left_alone(moving, step):
    markers.end_move(moving.paths)
    moving.run(step, peers=MOVED)
    assert moving.changes == []


def test_a_member_that_rejoins_is_not_started_without_data(moving):
    moving.lose_data()
    moving.run("move-start", peers=MOVED, rejoin=1)
    assert moving.changes == []


def test_a_move_starts_no_member_that_has_left(moving):
    markers.note_left(moving.paths, ())
    moving.refuses("move-start", Code("start-after-leaving"), peers=MOVED)


def test_a_member_keeps_running_while_another_has_the_turn(moving):
    moving.turn_holder = "etcd-3"
    moving.refuses("move-start", "etcd-3 still holds the restart lock", peers=MOVED)


def test_a_member_keeps_running_once_its_turn_has_expired(moving):
    moving.stalls_while = "stopping etcd"
    moving.refuses("move-start", Code("turn-not-confirmed"), peers=MOVED)


@pytest.mark.parametrize(
    ("request_", "message"),
    [("/readyz", "there is no quorum"), ("cluster/member/update", "updating the peer URL")],
)
def test_a_move_stays_open_until_the_cluster_has_the_url(moving, request_, message):
    moving.fail(request_)
    moving.refuses("move", message, peers=MOVED)
    assert moving.state.is_moving


def test_a_member_that_exits_is_not_reported_as_running(moving):
    moving.running, moving.crashing, moving.down = set(), {UNIT}, {2, 3}
    moving.refuses("move", "does not become ready: it exited", ["start"], peers=MOVED)


def test_a_learner_is_not_announced_to_an_etcd_that_would_list_it_as_a_voter(moving):
    moving.members[1]["isLearner"], moving.versions[3] = True, "3.6.11"
    moving.refuses(
        "move", Code("learner-peer-url-change").saying("would list it as a voter"), peers=MOVED
    )


def test_a_member_that_is_down_moves_while_another_has_the_turn(moving):
    moving.running, moving.turn_holder = set(), "etcd-3"
    moving.run("move-start", peers=MOVED)
    assert moving.changes == ["start"]


def test_a_member_without_data_is_announced_but_not_started(moving):
    moving.lose_data()
    moving.run("move", peers=MOVED, rejoin=1)
    assert moving.changes == ["update 1"]


def test_a_member_that_could_not_start_again_moves_only_with_a_rejoin(moving, doomed):
    moving.refuses("move-start", "its WAL is gone", peers=MOVED)
    moving.run("move-start", peers=MOVED, rejoin=1)
    assert "stop" in moving.changes
