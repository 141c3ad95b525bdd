"""`etcd-cluster defrag`, with nodes in memory; and what a stack with `etcd_defrag` records."""

import copy
from dataclasses import replace

import pytest

from etcd_component.model import Client, Defrag
from etcd_component.model.rbac import NO_KEYS
from etcd_component.shared.protocol.facts import DefragFacts, Facts
from etcd_component.status.collect import desired
from etcd_component.status.findings.cluster.defrag import defrag_findings
from etcd_component.status.results import ClusterView, Row
from tests.unit.cli.fake_nodes import Nodes, fake
from tests.unit.cli.stacks import run, state_of
from tests.unit.helpers.agent_calls import RefusedError, answer_calls
from tests.unit.helpers.etcd.observed import answering
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.states import after
from tests.unit.preview.summaries import NO_CHANGES, summary

__all__ = ["fake"]


@pytest.fixture(scope="module")
def state():
    return state_of(recorded(cluster(3, defrag=Defrag())))


def test_the_order_follows_the_leader_and_all_compact_to_one_revision(fake, state, capsys):
    def elect(_):
        fake.change("etcd-1", is_leader=False)
        fake.change("etcd-3", is_leader=True)

    fake.on_defrag = elect
    assert run("defrag", "test", "--compact", state=state)[0] == 0
    assert fake.defragmented == ["etcd-2", "etcd-1", "etcd-3"]
    assert [call[2:] for call in fake.calls] == [("--compact-to", "43")] * 3 + [()]
    printed = capsys.readouterr().out
    assert "watcher" in printed
    assert "etcd: 3 KiB reclaimed in all" in printed
    assert "etcd-node" not in printed
    assert "peer_urls" not in printed


def test_a_cluster_with_room_needs_no_disarming(fake, state):
    fake.has_alarm = False
    assert run("defrag", "test", state=state)[0] == 0
    assert [call[0] for call in fake.calls] == ["defrag"] * 3


@pytest.mark.parametrize("has_alarm", [False, True])
def test_an_alarm_that_was_disarmed_is_not_called_not_raised(fake, state, capsys, has_alarm):
    fake.has_alarm, fake.on_defrag = has_alarm, lambda _: setattr(fake, "has_alarm", False)
    assert run("defrag", "test", state=state)[0] == 0
    assert ("the alarm NOSPACE is not raised" in capsys.readouterr().out) is not has_alarm


def test_a_member_that_cannot_go_does_not_stop_the_others(fake, state, capsys):
    def refuse(name):
        if name == "etcd-2":
            raise RefusedError("its disk is full")

    fake.on_defrag = refuse
    assert run("defrag", "test", state=state)[0] == 1
    assert (len(fake.defragmented), fake.calls[-1][0]) == (3, "disarm")
    assert "etcd-2: its disk is full" in capsys.readouterr().err


def test_the_sweep_ends_when_a_voter_goes_down(fake, state, capsys):
    fake.on_defrag = lambda name: fake.change(name, error="connection refused")
    assert run("defrag", "test", state=state)[0] == 1
    assert fake.calls == [("defrag", "etcd-2"), ("disarm", "etcd-2")]
    assert "etcd_lost" in capsys.readouterr().err


def test_the_sweep_leaves_out_one_of_five_voters(monkeypatch, capsys):
    five = Nodes(5)
    five.change("etcd-3", error="connection refused", size=0)
    answer_calls(monkeypatch, five.run_agent)
    assert run("defrag", "test", state=state_of(recorded(cluster(5))))[0] == 0
    assert sorted(five.defragmented) == ["etcd-1", "etcd-2", "etcd-4", "etcd-5"]
    assert five.calls[-1][0] == "disarm"
    assert "the voter etcd-3 is left out: connection refused" in capsys.readouterr().out


def test_members_that_run_before_the_state_has_their_join_are_defragmented(fake, state):
    """As in an adoption, whose update stops at NOSPACE and asks for this command."""
    unjoined = copy.deepcopy(state)
    resources = unjoined["deployment"]["resources"]
    resources[:] = [each for each in resources if not each["urn"].endswith(("-member", "-rollout"))]
    assert desired.read(unjoined["deployment"], "test")[0].missing
    assert run("defrag", "test", state=unjoined)[0] == 0
    assert len(fake.defragmented) == 3


def test_a_member_that_has_missed_a_higher_quota_explains_the_alarm(fake, state):
    def keep_the_data(name):
        fake.change(name, quota=95 if name == "etcd-2" else 1000)

    fake.on_defrag = keep_the_data
    run("defrag", "test", state=state)
    assert fake.calls[-1] == ("disarm", "etcd-2")


def test_a_voter_that_is_down_in_an_unfinished_update_may_need_that_update(
    fake, state, monkeypatch, capsys
):
    fake.change("etcd-3", error="connection refused")
    run("defrag", "test", state=state)
    assert "unfinished update" not in capsys.readouterr().err
    (formed,) = desired.read(state["deployment"], "test")
    moving = [replace(each, files=replace(each.files, rolled_out=False)) for each in formed.members]
    monkeypatch.setattr(desired, "read", lambda *_: (replace(formed, members=moving),))
    run("defrag", "test", state=state)
    assert "has stopped that member, run `etcd-cluster up test` first" in capsys.readouterr().err


def test_an_unfinished_restore_is_left_to_the_nodes(fake, state, monkeypatch):
    """The update that ends it may stop at NOSPACE, and then asks for this command."""
    (formed,) = desired.read(state["deployment"], "test")
    monkeypatch.setattr(desired, "read", lambda *_: (replace(formed, restoring=1),))
    assert run("defrag", "test", state=state)[0] == 0
    assert len(fake.defragmented) == 3


def test_an_interruption_says_which_member_may_go_on(fake, state, capsys):
    def interrupt(_):
        raise KeyboardInterrupt

    fake.on_defrag = interrupt
    assert run("defrag", "test", state=state)[0] != 0
    assert fake.defragmented == ["etcd-2"]
    assert "etcd-2 may still be defragmented" in capsys.readouterr().out


def test_a_timer_that_differs_from_the_stack_or_fails_is_a_finding(state):
    member = desired.read(state["deployment"], "test")[0].members[0]
    timer = DefragFacts(member.files.defrag, is_scheduled=True)
    assert "password" not in timer.rule

    def findings(*timers):
        facts = Facts("", "", "joined", defrag=timers)
        row = Row(answering("a"), member, facts, 0, is_unlisted=False)
        return [(each.key, each.note) for each in defrag_findings(ClusterView(None, (row,)))]

    assert findings(timer) == []
    for drifted in ([], [replace(timer, rule="{}")], [replace(timer, is_scheduled=False)]):
        assert findings(*drifted) == [("defrag-timer", False)]
    assert findings(replace(timer, failures=14)) == [("defrag-failed", True)]
    assert findings(replace(timer, failures=15)) == [("defrag-failed", False)]


def test_a_preview_describes_the_rule_and_no_restart():
    night, ruled = Defrag(window="22:00-04:00"), after(defrag=Defrag())
    assert summary(after(), cluster(1, defrag=night)) == (
        "Cluster etcd: user etcd-defrag is created; defragmentation by rule is turned on"
        " (22:00-04:00 UTC)."
    )
    assert summary(ruled, cluster(1, defrag=Defrag())) == NO_CHANGES
    assert "all history is dropped" in summary(ruled, cluster(1, defrag=Defrag(compact=True)))
    assert "by rule is turned off" in summary(ruled, cluster(1))


def test_the_rule_adds_a_user_and_a_timer_for_each_member():
    plain, ruled = (recorded(cluster(3, defrag=rule)) for rule in (None, Defrag()))
    assert not [name for name in plain.commands if "defrag" in name]
    added = sorted(each.name for key, each in ruled.resources.items() if key not in plain.resources)
    assert added[:3] == ["etcd-1-defrag", "etcd-2-defrag", "etcd-3-defrag"]
    assert "etcd-user-etcd-defrag" in added
    assert ruled.command("etcd-1-defrag").is_secret("stdin")


def test_command_and_timer_restart_the_members_of_kubernetes(fake, state):
    k8s = Client("k8s", "kubernetes", NO_KEYS, roles=("root",), login="certificate")
    theirs = state_of(recorded(cluster(3, defrag=Defrag(), cert_logins=True, clients=(k8s,))))
    assert run("defrag", "test", state=theirs)[0] == 0
    assert [call[2:] for call in fake.calls[:3]] == [("--by-restart",)] * 3
    assert "by_restart" in str(theirs)
    assert "by_restart" not in str(state)
