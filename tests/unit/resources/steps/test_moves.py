"""Members whose machines get new addresses: refusals, words and resources."""

import re
import subprocess
from dataclasses import replace

import pytest

from etcd_component.model import Monitor
from etcd_component.observe.nodes import machines, moves
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.observations import NO_DATA
from etcd_component.preview.changes import instances
from etcd_component.preview.changes.monitor import changes as monitor_changes
from etcd_component.ssh.connections.probe import Answer
from etcd_component.state.last_update import parse
from tests.unit.helpers.codes import Code
from tests.unit.helpers.model.models import with_all, with_instance
from tests.unit.helpers.plan.checking import having_seen, refused
from tests.unit.helpers.plan.plans import monitor_plan_of, plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, node, recorded
from tests.unit.helpers.state.exported import export, record_of, stack_of
from tests.unit.helpers.state.half_done import begun, exported, interrupted

OLD, NEW = "10.10.10.10", "10.10.10.99"


def state(recording, **options):
    return parse(export(recording, revealed=True, **options))


def moved(model=None, **changes):
    model = model or cluster(3)
    first, *others = model.instances
    return replace(model, instances=(replace(first, node=node(NEW), **changes), *others))


@pytest.fixture(scope="module")
def before():
    return state(recorded(cluster(3)))


@pytest.fixture(scope="module")
def move(before):
    return recorded(moved(), before=before)


def test_the_claim_is_updated_so_that_nothing_is_uninstalled(move):
    claim = move.command("etcd-1-node")
    assert claim.inputs["triggers"] == [OLD]
    assert f"--moved-from {OLD}" in claim.inputs["update"]
    assert move.stash("etcd-1-origin").ignore_changes == ("input",)
    assert "--moved" not in move.command("etcd-2-node").script


def test_the_next_update_changes_nothing(move):
    after = state(move)
    again = recorded(moved(), before=after)
    for step in ("move-start", "move", "rollout"):
        assert again.command(f"etcd-1-{step}").script == move.command(f"etcd-1-{step}").script
    for step in ("node", "move-start", "move"):
        first, second = (each.command(f"etcd-1-{step}").inputs for each in (move, again))
        assert [first.get(key) for key in ("update", "delete", "triggers")] == [
            second.get(key) for key in ("update", "delete", "triggers")
        ]
    assert record_of(after).instances["etcd-1"].address == NEW
    assert not plan_of(after, moved()).moving
    assert stack_of(after).history(NEW, moved().instances[0]).has_moved


def test_an_interrupted_move_is_continued(move):
    after = state(move, without=lambda each: each.name == "etcd-1-move")
    assert "etcd-1 (to 10.10.10.99) moves with its data" in next(
        instances.describe_moves(plan_of(after, moved()))
    )


def test_a_move_back_is_a_move(move):
    claim = recorded(cluster(3), before=state(move)).command("etcd-1-node")
    assert claim.inputs["triggers"] == [OLD]
    assert f"--moved-from {NEW}" in claim.inputs["update"]


def test_a_reverted_move_runs_the_steps_that_it_had_not_reached(before, move):
    """The state has them for the same address, from before the interrupted update."""
    back = recorded(cluster(3), before=state(move))
    again = recorded(moved(), before=state(back))
    for step in ("move-start", "move", "rollout"):
        assert "--move 1" in move.command(f"etcd-1-{step}").script
        assert "--move 3" in again.command(f"etcd-1-{step}").script
    assert "--move 2" in back.command("etcd-1-rollout").script
    assert back.command("etcd-2-rollout").script == before.step("etcd-2", "rollout").text("create")


def test_a_later_rejoin_needs_no_data(move):
    assert not plan_of(state(move), moved(rejoin=1)).members["etcd-1"].move.expects_data_from


@pytest.mark.parametrize(
    ("model", "error"),
    [
        (moved(), ""),
        (moved(cluster(3, version="3.6.16")), "etcd_version cannot change from 3.6.14"),
        (moved(peer_port=2480), "changes etcd_peer_port"),
    ],
)
def test_some_edits_need_an_update_of_their_own(before, model, error):
    errors = "".join(map(str, refused(before, model, stage=CheckStage.EDIT)))
    assert error in errors if error else not errors


def peers_of_join(model, previous):
    script = recorded(model, before=previous).command(f"{model.instances[-1].name}-member").script
    return re.search(r"--peers (\S+)", script)[1].split(",")


def test_a_join_looks_for_members_at_each_port_that_they_may_listen_at():
    created, grown = exported(cluster(3)), with_all(cluster(4), peer_port=2480)
    changed = exported(with_all(cluster(3), peer_port=2480), created)
    installed = dict(interrupted(created, changed))["after etcd-3-config"]
    for previous in (parse(created), parse(begun(created, changed)), installed):
        assert refused(previous, grown) == []
        own = [each for each in peers_of_join(grown, previous) if each.startswith("etcd-1=")]
        assert own == [f"etcd-1=https://{OLD}:2480", f"etcd-1=https://{OLD}:2380"]
    assert ":2380" not in str(peers_of_join(grown, parse(changed)))


def test_a_former_peer_port_is_remembered_through_several_failed_updates():
    state = exported(cluster(3))
    for port in (2480, 2580):
        state = begun(state, exported(with_all(cluster(3), peer_port=port), state))
    peers = peers_of_join(cluster(4), parse(state))
    assert {each.rpartition(":")[2] for each in peers} == {"2380", "2480", "2580"}


@pytest.mark.parametrize("port", [2380, 2480])
def test_a_join_looks_for_a_leaving_member_at_its_former_peer_port(port):
    created = exported(cluster(1))
    changed = exported(with_all(cluster(1), peer_port=2480), created)
    installed = dict(interrupted(created, changed))["after etcd-1-config"]
    both = with_all(cluster(2), peer_port=port)
    for previous in (parse(begun(created, changed)), installed):
        peers = peers_of_join(replace(both, instances=both.instances[1:]), previous)
        assert peers == [f"etcd-1=https://{OLD}:2480", f"etcd-1=https://{OLD}:2380"]


def test_a_member_moves_while_a_peer_port_that_reached_no_node_is_reverted():
    created = exported(cluster(3))
    changed = exported(with_all(cluster(3), peer_port=2480), created)
    assert refused(parse(begun(created, changed)), moved()) == []
    installed = dict(interrupted(created, changed))["after etcd-2-config"]
    assert refused(installed, moved()) == [Code("move-with-port-change")]


@pytest.mark.parametrize("edit", [{"node": node(NEW)}, {"peer_port": 2480}])
@pytest.mark.parametrize(
    ("version", "is_refused"),
    [("3.5.30", True), ("3.5.31", False), ("3.6.11", True), ("3.6.12", False), ("3.7.0", False)],
)
def test_a_learner_keeps_its_peer_url_where_etcd_would_call_it_a_voter(edit, version, is_refused):
    model = with_instance(cluster(2, version=version), 2, learner=True)
    previous = state(recorded(model))
    for seq, expected in ((1, False), (2, is_refused)):
        errors = refused(previous, with_instance(model, seq, **edit), stage=CheckStage.EDIT)
        assert ("the learner etcd-2 cannot get another peer URL" in str(errors)) == expected


@pytest.mark.parametrize("edit", [{"node": node(NEW)}, {"peer_port": 2480}])
def test_a_learner_can_return_from_half_a_change_of_its_peer_url(edit):
    """The node refuses to announce the new URL, so no later step has run."""
    model = with_instance(cluster(2, version="3.6.11"), 2, learner=True)
    before = exported(model)
    points = dict(interrupted(before, exported(with_instance(model, 2, **edit), before)))
    announcing = "after etcd-2-move" if "node" in edit else "after etcd-2-rollout"
    reached = [*points][: [*points].index(announcing)]
    assert "after etcd-2-config" in reached
    for point in reached:
        assert refused(points[point], model, stage=CheckStage.EDIT) == [], point
        lost = with_instance(model, 2, lost=True, **edit)
        assert refused(points[point], lost, stage=CheckStage.EDIT) == [], point


@pytest.mark.parametrize(
    ("output", "problem", "error"),
    [
        ("name=etcd-1\nowner={owner}", "", ""),
        ("name=etcd-2\nowner={owner}", "", "give this address etcd_seq: 2"),
        ("name=etcd-1\nowner=another", "", "its data is not in /data/etcd there"),
        ("name=etcd-1\nowner={owner}\nleft=today", "", "its data is not in"),
        (NO_DATA, "", "its data is not in /data/etcd there"),
        (NO_DATA, "", "a new etcd_seq in the same edit"),
        ("", "", "If the member was handed back to its former tool, undo this edit"),
        ("", "no route to host", "no SSH login (no route to host)"),
    ],
)
def test_the_data_must_be_at_the_new_address(before, output, problem, error):
    plan = stack_plan_of(before, moved())
    (asked,) = machines.list_to_ask(plan)
    owner = before.stash_value("etcd-owner")
    answer = Answer(asked.node.login, f"cluster=etcd\n{output}\n".format(owner=owner), problem)
    found = run_stages(having_seen(plan, machines={asked: answer}), CheckStage.MACHINES)
    errors = "".join(map(str, found.refusals))
    assert error in errors if error else not errors


def test_a_data_directory_without_a_wal_has_no_data_to_move(tmp_path):
    (tmp_path / "member/snap").mkdir(parents=True)
    script = moves.script(replace(moved().instances[0], data_dir=str(tmp_path)))
    assert subprocess.check_output(["sh"], input=script, text=True) == f"{NO_DATA}\n"
    (tmp_path / "member/wal").mkdir()
    assert subprocess.check_output(["sh"], input=script, text=True) == ""


def test_a_monitor_on_the_same_machine_is_renamed():
    previous = state(recorded(cluster(1), monitor=Monitor(node("10.10.10.20"))))
    monitor = Monitor(node(NEW))
    monitor = replace(
        monitor, former_address=stack_of(previous).monitor.address_displaced_by(monitor)
    )
    claim = recorded(cluster(1), monitor=monitor, before=previous).command(f"monitor-{NEW}-node")
    assert claim.aliases == {"monitor-10.10.10.20-node"}
    assert claim.inputs["triggers"] == ["10.10.10.20"]
    words = [*monitor_changes(monitor_plan_of(previous, monitor, cluster(1)))]
    assert words == [f"The monitor moves to {NEW} with its data."]
