"""What the marker files of a node say, as releases wrote them."""

import json

import pytest

from etcd_component.agent.decide.node_state import NodeState, Prepared, Replaced, Seen
from etcd_component.agent.runtime import markers, node_state
from etcd_component.shared.adoption.adoption_record import (
    CLAIMED,
    FINISHED,
    RETURNING,
    NodeAdoption,
)
from etcd_component.shared.io.output import Refusal
from etcd_component.shared.operations.operations import Operation
from tests.unit.agent.fake_machine import machine

__all__ = ["machine"]

JOINED = "# Joined\ninitial-cluster-state: existing\n"
FOUNDING, JOINING = "initial-cluster-state: new\n", "initial-cluster-state: existing\n"
REJOIN = {"rejoin-begun": "1 /data/member.before-rejoin-x\n"}


def adoption(stage, **more):
    return {"adoption.json": json.dumps({"format": 1, "cluster_id": "ab", "stage": stage, **more})}


def state_with(machine, texts, membership=JOINED):
    machine.configure(membership)
    for name, text in texts.items():
        machine.write(machine.paths.etc / name, text)
    return node_state.read(machine.paths)


def test_an_empty_machine_has_the_defaults(machine):
    assert node_state.read(machine.paths) == NodeState()
    assert not NodeState().under_way


@pytest.mark.parametrize(
    ("membership", "texts", "under_way"),
    [
        (JOINED, {"restored": "2\n", "rejoin": "1\n", "repair": "1\n", "peers": ""}, []),
        (FOUNDING, {}, ["create"]),
        (JOINING, {}, ["grow"]),
        ("", {"left": ""}, ["shrink"]),
        (JOINED, {"former-peer-url": "https://a:2380\n"}, ["restart"]),
        (JOINED, {"moved-from": "a\n"}, ["move"]),
        (JOINING, REJOIN, ["rejoin"]),
        (JOINED, {"restore-stopped": ""}, ["restore"]),
        (JOINED, {"restore-prepared": "damaged"}, ["restore"]),
        (JOINED, {"restore-stopped": "", "moved-from": "a\n"}, ["move", "restore"]),
        ("", adoption(CLAIMED), ["adoption"]),
        (JOINED, {"former-stack": "{}"}, ["adoption"]),
        (JOINED, adoption(FINISHED, has_finished=True), []),
        (JOINED, adoption(RETURNING, has_finished=True), ["hand-back"]),
    ],
)
def test_markers_show_what_is_under_way(machine, membership, texts, under_way):
    machine.have_data()
    assert state_with(machine, texts, membership).under_way == {*map(Operation, under_way)}


def test_a_rejoin_lasts_until_the_member_has_joined_with_new_data(machine):
    assert state_with(machine, REJOIN).under_way == {Operation.REJOIN}
    machine.have_data()
    assert not node_state.read(machine.paths).under_way


@pytest.mark.parametrize(
    ("linked", "operation"), [("3.7.3", "upgrade"), ("3.5.35", "downgrade"), ("3.6.16", "restart")]
)
def test_the_linked_version_shows_the_direction_of_a_change(machine, linked, operation):
    machine.paths.current.parent.mkdir(parents=True)
    machine.paths.current.symlink_to(f"../versions/{linked}")
    state = state_with(machine, {"etcd.yaml.before": "# Of etcd 3.6.14\nname: etcd-1\n"})
    assert state.under_way == {Operation(operation)}
    assert state.former_configuration == "name: etcd-1\n"


@pytest.mark.parametrize("damage", [b"", b"\xff\x00", b"[1]", b'{"number": "x"}', b"7", b"null"])
def test_damaged_markers_refuse_only_those_who_ask_for_the_adoption(machine, damage):
    machine.configure(JOINED)
    paths = machine.paths
    for path in (*paths.member_files, paths.adoption):
        if path != paths.membership:
            path.write_bytes(damage)
    state = node_state.read(paths)
    assert state.has_joined
    assert state.has_safeguard
    assert state.was_adopted
    assert (state.prepared_restore, state.replaced, state.members_seen) == (None, None, ())
    with pytest.raises(Refusal, match=r"adoption\.json is damaged"):
        _ = state.awaits_switch


def test_records_are_written_as_release_0_3_wrote_them(machine):
    machine.configure(JOINED)
    paths = machine.paths
    markers.note_prepared_restore(paths, Prepared(1, "a backup", 7, 9))
    markers.note_replaced(paths, Replaced(5, 1, "etcd-2"))
    markers.note_members_seen(paths, [Seen(5, 6, "etcd-2", "p", "c")])
    assert paths.restore_prepared.read_text() == (
        '{"number": 1, "source": "a backup", "revision": 7, "taken": 9, "uploaded": "",'
        ' "is_switching": false}\n'
    )
    assert paths.fenced.read_text() == '{"cluster_id": 5, "number": 1, "peer": "etcd-2"}\n'
    assert paths.members_seen.read_text() == (
        '[{"cluster_id": 5, "id": 6, "name": "etcd-2", "peer_url": "p", "client_url": "c"}]\n'
    )


def test_each_read_shows_the_writes_before_it(machine):
    before = state_with(machine, {})
    markers.note_adoption(machine.paths, NodeAdoption("ab"))
    assert node_state.read(machine.paths).awaits_switch
    assert not before.awaits_switch
