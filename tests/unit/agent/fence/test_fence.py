"""The fence stops the members of a replaced cluster, and no others."""

from __future__ import annotations

import threading
from dataclasses import replace
from unittest.mock import Mock

import pytest

from etcd_component.agent.decide.lineage import REACH, Lineage, cluster_id, find_later_restore
from etcd_component.agent.decide.node_state import Replaced
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.fence import callers, check, record, returning, unit, watch
from etcd_component.agent.runtime import markers, node_state
from etcd_component.agent.runtime.options import PeerOptions
from etcd_component.agent.system import host
from etcd_component.etcd_api.errors import ConnectionRefused
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.members.peer import Peer
from tests.unit.agent.fake_machine import machine
from tests.unit.agent.fence.fake_peers import FOUNDED, give_data, member, network, serving, url

__all__ = ["machine", "member", "network"]


def restored(number, *, seed=3, owner="ours", cluster="etcd", after=0):
    return cluster_id(url(seed), Lineage(cluster, owner, after).token(number, 7))


def test_cluster_ids_are_those_that_etcd_and_released_agents_compute():
    assert cluster_id("http://localhost:2380", "etcd-cluster") == FOUNDED
    assert Lineage("etcd", "ours", 0).token(1000, 7) == "etcd-ours-restore-64-7"


@pytest.mark.parametrize(
    ("done", "own", "theirs", "number"),
    [
        pytest.param(0, FOUNDED, restored(1), 1, id="missed"),
        pytest.param(1, restored(1), restored(5), 5, id="missed several"),
        pytest.param(2, restored(2), restored(20261224, after=2), 2 + REACH, id="a date as number"),
        pytest.param(0, restored(1), restored(1), 0, id="its own cluster"),
        pytest.param(1, restored(1), FOUNDED, 0, id="restored side"),
        pytest.param(2, restored(2), restored(1), 0, id="restored twice"),
        pytest.param(0, restored(2), restored(1), 0, id="restored side, not recorded yet"),
        pytest.param(1, FOUNDED, restored(1), 0, id="given up"),
        pytest.param(0, FOUNDED, restored(1, owner="theirs"), 0, id="another stack"),
        pytest.param(0, FOUNDED, restored(1, cluster="other"), 0, id="another cluster"),
        pytest.param(0, 0, restored(1), 0, id="unreadable data"),
    ],
)
def test_only_a_later_restore_of_the_same_cluster_counts(done, own, theirs, number):
    assert (
        find_later_restore(Lineage("etcd", "ours", done), own, theirs, frozenset({url(3)}))
        == number
    )


def starts(machine, member):
    machine.systemctl_calls.clear()
    check.before_start(member)
    return not machine.systemctl_calls


def test_a_fenced_member_stays_down_until_it_has_other_data(machine, member, network):
    assert starts(machine, member)
    network[url(3)] = serving(restored(1, seed=4), 3, 4)
    assert not starts(machine, member)
    network.clear()
    assert not starts(machine, member)
    give_data(machine, restored(1))
    assert starts(machine, member)


def test_a_member_is_fenced_even_if_that_cannot_be_recorded(machine, member, network):
    machine.paths.fenced.mkdir()
    network[url(3)] = serving(restored(1), 3)
    assert not starts(machine, member)


def test_a_member_that_gets_the_restored_data_during_a_check_keeps_running(
    machine, member, network, monkeypatch
):
    network[url(3)] = serving(restored(1), 3)
    ask = check.Poll.ask

    def ask_during_a_rejoin(poll, peers):
        answers = ask(poll, peers)
        give_data(machine, restored(1))
        return answers

    monkeypatch.setattr(check.Poll, "ask", ask_during_a_rejoin)
    assert starts(machine, member)
    assert not machine.paths.fenced.exists()


def test_members_that_joined_later_are_asked_too(machine, member, network):
    network[url(1)] = serving(FOUNDED, 1, 2, 5)
    watch.check_once(member, check.Poll(EtcdClient(machine.paths.pki)))
    assert not machine.systemctl_calls
    network[url(5)] = serving(restored(1, seed=5), 5)
    assert not starts(machine, member)


def test_a_hanging_peer_is_neither_awaited_nor_asked_twice(machine, monkeypatch):
    asked, release = [], threading.Event()
    monkeypatch.setattr(
        EtcdClient, "membership", lambda *call: (asked.append(call), release.wait())
    )
    poll = check.Poll(EtcdClient(machine.paths.pki), seconds=0.05)
    assert [poll.ask([Peer("etcd-2", url(2))]) for _ in range(2)] == [{}, {}]
    release.set()
    assert len(asked) <= 1


def test_members_left_behind_are_remembered_with_the_former_data(machine, member):
    record.note_members(machine.paths, 1, serving(1, 1, 2, 3).members)
    record.note_members(machine.paths, FOUNDED, serving(FOUNDED, 1, 3).members)
    assert record.left_behind(member, node_state.read(member.paths)) == []
    (member.data / "member.before-restore-1-x").mkdir()
    assert [old.name for old in record.left_behind(member, node_state.read(member.paths))] == [
        "etcd-2"
    ]


UPDATE = PeerOptions(restored=1, peers=f"etcd-2={url(2)},etcd-3={url(3)}")
REJOIN = PeerOptions(restored=1, peers=UPDATE.peers, rejoin=1)


@pytest.mark.parametrize("identity", [restored(1), 42], ids=["proven", "restored by 0.2"])
def test_an_update_lets_a_returning_member_join_the_restored_side_only(member, network, identity):
    network.update({url(2): serving(FOUNDED, 1, 2, 3), url(3): serving(identity, 3)})
    with pytest.raises(Refusal, match="Set etcd_rejoin on this host to 1"):
        returning.stop_for_rejoin(member, node_state.read(member.paths), UPDATE)
    returning.stop_for_rejoin(member, node_state.read(member.paths), REJOIN)
    assert record.known_replacement(member, node_state.read(member.paths))
    assert [
        peer.name
        for peer in returning.peers_to_join(member, node_state.read(member.paths), UPDATE.peers)
    ] == ["etcd-3"]


def test_an_update_does_not_resume_a_member_behind_a_partition(member, network):
    network[url(2)] = serving(FOUNDED, 1, 2, 3)
    with pytest.raises(Refusal, match=r"etcd-3 is unreachable .* may serve the restored data"):
        returning.stop_for_rejoin(member, node_state.read(member.paths), REJOIN)


def test_the_service_comes_and_goes_without_touching_etcd(machine):
    units = machine.paths.unit_file.parent
    units.mkdir()
    # A link may remain of a unit whose file was deleted; `enable` makes systemd read the new one.
    machine.unit = replace(machine.unit, enabled=True)
    machine.paths.unit_file.touch()
    unit.install(machine.paths)
    machine.paths.unit_file.unlink()
    assert ("enable", "-q", "etcd_fence.service") in machine.systemctl_calls
    assert ("restart", "etcd_fence.service") in machine.systemctl_calls
    unit.uninstall(machine.paths)
    assert not any("etcd.service" in call for call in machine.systemctl_calls)
    assert not list(units.iterdir())
    assert machine.systemctl_calls[-1] == ("daemon-reload",)


@pytest.mark.parametrize("needs_reload", [False, True])
def test_the_service_of_a_new_machine_starts_without_a_needless_reload(machine, needs_reload):
    file = machine.paths.fence_unit_file
    file.parent.mkdir()
    machine.unit = replace(machine.unit, file=str(file), needs_reload=needs_reload)
    unit.install(machine.paths)
    assert machine.systemctl_calls == [
        ("enable", "-q", "--no-reload", file.name),
        *[("daemon-reload",)] * needs_reload,
        ("restart", file.name),
    ]


def test_the_advised_rejoin_number_is_unused_also_if_the_line_was_written_anew(member, network):
    network[url(3)] = serving(restored(1), 3)
    member.paths.rejoined.write_text("2\n")
    with pytest.raises(Refusal, match="Set etcd_rejoin on this host to 3"):
        returning.stop_for_rejoin(member, node_state.read(member.paths), UPDATE)


def test_a_survivor_is_fenced_by_a_later_restore_of_those_it_left_behind(machine, member, network):
    own = restored(1, seed=1)
    give_data(machine, own)
    machine.paths.known_peers.unlink()
    machine.write(machine.paths.restored, "1\n")
    (member.data / "member.before-restore-1-x").mkdir()
    record.note_members(machine.paths, FOUNDED, serving(FOUNDED, 1, 2, 3).members)
    record.note_members(machine.paths, own, serving(own, 1).members)
    network[url(3)] = serving(FOUNDED, 1, 2, 3)
    assert starts(machine, member)
    network[url(3)] = serving(restored(2), 2, 3)
    assert not starts(machine, member)


def connect(machine, table, *remotes, port=2380, state="01"):
    rows = [f" 1: 0100000A:{port:04X} {remote}:C350 {state} 0:0 0:0 0 0 0 7" for remote in remotes]
    machine.write(host.PROC / "net" / table, "\n".join(["heading", *rows]))


@pytest.mark.parametrize(("owner", "is_fenced"), [("ours", True), ("theirs", False)])
def test_a_survivor_with_a_new_address_is_found_by_its_connection(
    machine, member, network, owner, is_fenced
):
    network[url(9)] = serving(restored(1, seed=3, owner=owner), 9)
    assert starts(machine, member)
    connect(machine, "tcp", "0900000A")
    assert starts(machine, member) is not is_fenced


def test_only_unknown_machines_on_the_peer_port_are_called_back(machine, member):
    def asked(own=member.peer_url):
        return [peer.url for peer in callers.find_unknown(own, [Peer("etcd-2", url(2))])]

    for other in ({"port": 2379}, {"state": "06"}):
        connect(machine, "tcp", "0900000A", **other)
        assert asked() == []
    connect(machine, "tcp", "0100007F", "0100000A", "0200000A")
    connect(machine, "tcp6", "0000000000000000FFFF00000900000A", f"000000FD{'0' * 16}05000000")
    assert asked() == [url(9), "https://[fd00::5]:2380"]
    assert asked("https://db1.example.org:2380") == []


def test_a_member_asks_the_machines_that_only_its_stack_remembers(machine, member, network):
    network[url(7)] = serving(restored(2, seed=7), 7)
    assert starts(machine, member)
    markers.note_left_behind(machine.paths, [Peer("etcd-7", url(7))])
    assert not starts(machine, member)


def test_the_service_stops_a_running_member_that_is_too_slow_to_answer(
    machine, member, network, monkeypatch
):
    network[url(3)] = serving(restored(1), 3)
    monkeypatch.setattr("time.sleep", Mock(side_effect=SystemExit))
    with pytest.raises(SystemExit):
        watch.run(Mock(paths=machine.paths))
    assert [call[0] for call in machine.systemctl_calls] == ["stop"]


def test_the_service_leaves_a_stopped_member_alone(machine, member, monkeypatch):
    markers.note_replaced(machine.paths, Replaced(FOUNDED, 1, "etcd-3"))
    monkeypatch.setattr(EtcdClient, "membership", Mock(side_effect=ConnectionRefused("refused")))
    watch.check_once(member, check.Poll(EtcdClient(machine.paths.pki)))
    assert not machine.systemctl_calls


@pytest.mark.parametrize(
    "note",
    [
        markers.forget_membership,
        markers.note_stopped_for_restore,
        lambda paths: markers.note_restore_done(paths, 1),
    ],
    ids=["no member", "takes part in the restore", "past the restore"],
)
def test_an_update_does_not_fence_a_member_that_missed_no_restore(machine, member, network, note):
    network[url(3)] = serving(restored(1), 3)
    note(machine.paths)
    returning.stop_for_rejoin(member, node_state.read(member.paths), UPDATE)
    assert (machine.systemctl_calls, machine.paths.fenced.exists()) == ([], False)


def test_an_update_does_not_fence_a_member_whose_cluster_still_serves(machine, member, network):
    network.update({url(seq): serving(FOUNDED, 1, 2, 3) for seq in (2, 3)})
    returning.stop_for_rejoin(member, node_state.read(member.paths), REJOIN)
    assert (machine.systemctl_calls, machine.paths.fenced.exists()) == ([], False)


def test_a_service_of_somebody_else_with_its_name_is_not_stopped(machine):
    machine.write(machine.paths.fence_unit_file, "theirs")
    unit.uninstall(machine.paths)
    assert (machine.systemctl_calls, machine.paths.fence_unit_file.read_text()) == ([], "theirs")


@pytest.mark.parametrize(("file", "verbs"), [("", ["stop"]), ("/lib/etcd_fence.service", [])])
def test_without_its_file_the_service_is_stopped_unless_it_is_a_packages(machine, file, verbs):
    machine.unit = replace(machine.unit, file=file)
    unit.uninstall(machine.paths)
    assert [call[0] for call in machine.systemctl_calls] == verbs


def watch_once(etcd, monkeypatch):
    monkeypatch.setattr("time.sleep", Mock(side_effect=SystemExit))
    with pytest.raises(SystemExit):
        etcd.run("fence")


def test_the_service_outlasts_a_missing_configuration(joined, etcd, monkeypatch):
    etcd.paths.configuration.unlink()
    watch_once(etcd, monkeypatch)
    assert etcd.changes == []


def test_the_service_does_not_write_to_the_disk_at_every_check(joined, etcd, monkeypatch):
    watch_once(etcd, monkeypatch)
    written = etcd.paths.members_seen.stat().st_ino
    watch_once(etcd, monkeypatch)
    assert etcd.paths.members_seen.stat().st_ino == written
