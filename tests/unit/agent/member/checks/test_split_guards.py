"""The commands of the agent in a split brain."""

import contextlib
from types import SimpleNamespace

import pytest

from etcd_component.agent.decide.node_state import Seen
from etcd_component.agent.etcd import wal
from etcd_component.agent.etcd.client import EtcdClient
from etcd_component.agent.member.checks import split_brain
from etcd_component.agent.member.process import start
from etcd_component.agent.member.turns import gate
from etcd_component.agent.runtime import markers
from etcd_component.agent.runtime.options import PeerOptions
from etcd_component.agent.system.waits import Waits
from etcd_component.remote_agent import transcript
from etcd_component.shared.io.output import use_annotations
from tests.unit.agent.fake_cluster import PEERS, listed
from tests.unit.agent.fake_members import FreeTurn
from tests.unit.helpers.codes import Code, refuses
from tests.unit.helpers.etcd.databases import write_member

SPLIT = "the cluster is split into"


def force(etcd, number):
    etcd.answer("/members", [listed(number)], at=number)
    if number == 1:
        write_member(etcd.data / "member", members=[listed(1)])
        etcd.after("add 1", lambda: etcd.answer("/members", None, at=1))


@pytest.mark.parametrize("odd", [1, 3])
@pytest.mark.parametrize(
    ("command", "options"),
    [
        ("rollout", {}),
        ("leave", {}),
        ("access", {}),
        ("declare", {}),
        ("remove-member", {"lost": "etcd-4=https://10.0.0.4:2380"}),
    ],
)
def test_neither_side_is_changed(etcd, odd, command, options):
    force(etcd, odd)
    etcd.refuses(command, Code("cluster-split"), **options)


def test_the_gate_without_a_login_counts_no_voter_of_another_side(etcd):
    force(etcd, 3)
    run, client = SimpleNamespace(waits=Waits()), EtcdClient(etcd.paths.pki)
    with refuses("cluster-split"):
        gate.await_others(run, etcd.instance, client, FreeTurn(), "restarted")


def test_a_stopped_side_leaves_with_a_warning(etcd, capsys):
    force(etcd, 1)
    etcd.running.clear()
    etcd.run("leave")
    assert etcd.changes == ["remove 1"]
    assert SPLIT in "".join(capsys.readouterr())


def test_the_smaller_side_rejoins_although_it_runs(etcd, capsys):
    force(etcd, 1)
    etcd.run("join", rejoin=1, peers=PEERS)
    assert etcd.changes == ["stop", "remove 1", "add 1", "start", "restart", "promote 1"]
    assert "THE ONLY COPY" in "".join(capsys.readouterr())


def test_a_quorum_of_its_own_side_does_not_allow_a_rejoin(etcd):
    etcd.members = {number: listed(number) for number in range(1, 8)}
    for side in ((1, 2, 3), (4, 5, 6, 7)):
        for number in side:
            etcd.answer("/members", [*map(listed, side)], at=number)
            etcd.metrics[number]["etcd_server_has_leader"] = int(1 in side)
    peers = ",".join(f"etcd-{number}=https://10.0.0.{number}:2380" for number in range(2, 8))
    etcd.refuses("join", Code("rejoin-without-quorum"), rejoin=1, peers=peers)


@pytest.mark.parametrize("down", [set(), {2}])
def test_a_side_that_is_not_smaller_keeps_its_data(etcd, down):
    force(etcd, 3)
    etcd.down = down
    etcd.refuses("join", f"keeps its data: {SPLIT}", rejoin=1, peers=PEERS)


def test_a_rejoin_is_not_used_up_while_the_other_side_is_silent(etcd):
    force(etcd, 1)
    etcd.down = {2, 3}
    etcd.refuses("join", "etcd-2, etcd-3, which do not answer", rejoin=1, peers=PEERS)
    assert etcd.state.rejoin_done == 0


def test_a_silent_peer_counts_once_while_its_port_changes(etcd):
    force(etcd, 1)
    etcd.down = {2, 3}
    peers = f"{PEERS.replace(':2380', ':2480')},{PEERS}"
    etcd.refuses("join", "from etcd-2, etcd-3, which do not answer", rejoin=1, peers=peers)


def test_a_member_without_data_does_not_join_the_first_side_that_answers(etcd):
    force(etcd, 2)
    etcd.lose_data()
    etcd.refuses(
        "join",
        Code("join-of-split-cluster", split=Code("cluster-split")).saying("cannot join: "),
        rejoin=1,
        peers=PEERS,
    )


def test_a_stopped_side_is_not_started_beside_another(etcd):
    force(etcd, 1)
    etcd.running.clear()
    start.restart_if_down(etcd.instance, etcd.state)
    for command in ("join", "rollout"):
        etcd.refuses(command, f"is not started: {SPLIT}")


@pytest.mark.parametrize(
    ("raised", "starts"), [("rejoin", False), ("restored", False), ("repair", True)]
)
def test_a_disabled_member_waits_for_its_new_data(etcd, raised, starts):
    etcd.running, etcd.enabled = set(), set()
    start.restart_if_down(etcd.instance, etcd.state, PeerOptions(**{raised: 1}))
    assert bool(etcd.running) == starts


def test_a_smaller_side_takes_no_backups(etcd):
    force(etcd, 1)
    with refuses("cluster-split"):
        split_brain.check_backup(etcd.instance)


@pytest.mark.parametrize("down", [set(), {2}])
def test_any_other_side_takes_backups_and_says_what_they_lack(etcd, down, capsys):
    force(etcd, 3)
    etcd.down = down
    split_brain.check_backup(etcd.instance)
    assert "snapshot save /root/etcd-3.db" in capsys.readouterr().out


def test_another_cluster_on_the_machine_of_a_former_peer_is_no_side(etcd):
    etcd.answer("/members", [listed(1), listed(2)])
    force(etcd, 3)
    assert split_brain.find_sides(etcd.instance) == ()
    assert len(split_brain.find_sides(etcd.instance, PEERS)) == 2


def test_the_old_list_of_a_starting_member_is_no_side(etcd):
    force(etcd, 3)
    etcd.at(0.1, lambda: etcd.answer("/members", None, at=3))
    assert split_brain.find_sides(etcd.instance) == ()


def test_the_status_of_a_node_names_the_sides(joined, etcd, capsys):
    force(etcd, 3)
    with pytest.raises(SystemExit, match="1"):
        joined.run("status")
    output = capsys.readouterr().out
    assert f"split brain {SPLIT} (etcd-1, etcd-2) and (etcd-3)" in output
    assert f"to do       {split_brain.CHOOSE}" in output
    assert etcd.changes == []


DOUBT = "did not answer, so a split brain is not ruled out"


@pytest.mark.parametrize("is_forced", [False, True])
def test_silent_peers_are_named_once_and_nothing_is_refused(etcd, capsys, is_forced):
    if is_forced:
        force(etcd, 1)
    etcd.down = {2, 3}
    split_brain.require_one_running(etcd.instance, "denied")
    split_brain.require_safe_start(etcd.instance, PEERS)
    split_brain.check_backup(etcd.instance)
    assert capsys.readouterr().out == f"warning: etcd-1: etcd-2, etcd-3 {DOUBT}\n"


def test_the_warning_has_the_silent_peers_as_its_subjects(etcd, capsys):
    use_annotations(enabled=True)
    etcd.down = {2, 3}
    split_brain.find_sides(etcd.instance)
    (warning,) = transcript.warnings("etcd-declared", capsys.readouterr().out.splitlines())
    assert (warning.code, warning.subjects) == ("member-down", ("etcd-2", "etcd-3"))


def test_a_silent_peer_that_no_member_lists_is_not_named(etcd):
    del etcd.members[3]
    etcd.down = {3}
    assert split_brain.compare(etcd.instance, PEERS) == ((), ())


def test_a_silent_peer_is_named_although_it_was_last_seen_before_its_start(etcd):
    url = "https://10.0.0.3:2380"
    seen = Seen(wal.cluster_id(etcd.data), 3, "member-3", url, "")
    markers.note_members_seen(etcd.paths, [seen])
    etcd.down = {3}
    assert split_brain.compare(etcd.instance).silent == ("etcd-3",)


def test_the_status_of_a_node_names_silent_peers(joined, etcd, capsys):
    etcd.down = {3}
    with contextlib.suppress(SystemExit):
        joined.run("status")
    assert f"peers       etcd-3 {DOUBT}" in capsys.readouterr().out
