"""The summary after an update, from the results of its steps."""

from dataclasses import replace

import pytest

from etcd_component.model import Restore, User
from etcd_component.shared.protocol.result import NOSPACE_ENDED, Result
from etcd_component.state import results
from etcd_component.state.last_update import LastUpdate, RecordedCommand
from etcd_component.status.output.update_summary import build
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import state_after


def ran(step, *numbers, **result):
    output = f"{Result(**result).encode()}any words [etcd-node {step} done]"
    return {f"etcd-{number}-{step}": output for number in numbers}


def summary(outputs, before=None, model=None):
    state = state_after(recorded(cluster(3)))
    commands = {name: RecordedCommand(name, {}, stdout) for name, stdout in (before or {}).items()}
    previous = replace(state, commands={**state.commands, **commands})
    return build(plan_of(previous, model or cluster(3)), outputs).removeprefix(
        "Done in cluster etcd: "
    )


def restore(number):
    return (
        ran("restore-switch", 1, number=number, serves="a-backup from local")
        | ran("restore-reset", 2, number=number, kept_data=True)
        | ran("member", 2, 3, member="joined", run=str(number))
    )


def test_restarts_are_reported_in_their_order():
    leader = ran("rollout", 2, restarted=True, new_leader="etcd-1")
    assert summary(ran("rollout", 1, 3, restarted=True) | leader) == (
        "etcd-1, etcd-2 and etcd-3 restarted."
    )


def test_only_results_of_this_update_are_reported():
    before = ran("rollout", 1, 2, 3, restarted=True, run="a")
    assert summary(before, before) == ""
    again = ran("rollout", 2, restarted=True, run="b")
    assert summary(before | again, before) == "etcd-2 restarted."


@pytest.mark.parametrize("stdout", [None, "", "etcd-1: restarted; voter [etcd-node rollout done]"])
def test_a_command_without_a_result_is_not_reported(stdout):
    assert summary({"etcd-1-rollout": stdout}) == ""


def test_a_rollout_without_a_restart_is_not_reported():
    assert summary(ran("rollout", 1, 2, 3, run="a")) == ""


def test_joins_and_pending_removals_are_reported():
    model = replace(cluster(4), instances=cluster(4).instances[1:])
    assert summary(ran("member", 4, member="joined"), model=model) == (
        "etcd-4 joined; etcd-1 leaves at the end."
    )


def test_a_resumed_join_is_reported_with_the_role():
    assert summary(ran("member", 4, member="running"), model=cluster(4)) == (
        "etcd-4 finished joining as a voter."
    )
    model = with_instance(cluster(4), 4, learner=True)
    assert summary(ran("member", 4, member="running", learner=True), model=model) == (
        "etcd-4 finished joining as a learner."
    )
    assert summary({}, model=cluster(4)) == ""


def test_a_resumed_rejoin_is_reported_but_not_a_member_that_only_runs():
    running = ran("member", 1, 2, member="running", run="a")
    assert summary(running, model=with_instance(cluster(3), 2, rejoin=1)) == (
        "etcd-2 runs as a voter."
    )
    assert summary(running) == ""


def test_the_promotion_of_a_declared_learner_is_reported():
    plan = plan_of(state_after(recorded(with_instance(cluster(4), 4, learner=True))), cluster(4))
    assert build(plan, ran("member", 4, member="running", run="a")) == (
        "Done in cluster etcd: etcd-4 became a voter."
    )


def ending_nospace(outputs):
    return {name: f"{NOSPACE_ENDED}\n{output}" for name, output in outputs.items()}


@pytest.mark.parametrize("step", ["rollout", "member", "restore-switch"])
def test_the_end_of_nospace_is_reported_by_its_own_update_only(step):
    outputs = ending_nospace(ran(step, 3, run="a"))
    assert summary(outputs) == "the alarm NOSPACE has ended, and the cluster accepts writes again."
    assert summary(outputs, outputs) == ""


def test_the_end_of_nospace_leaves_the_result_as_older_releases_read_it():
    (output,) = ending_nospace(ran("rollout", 3, restarted=True)).values()
    assert results.decode(output) == Result(restarted=True)
    assert results.messages(output) == []


def test_a_new_cluster_is_reported():
    waiting = ran("member", 1, member="waiting")
    assert build(plan_of(LastUpdate(), cluster(3)), waiting) == ""
    outputs = waiting | ran("member", 2, 3, member="running") | ran("rollout", 1, 2, 3, run="a")
    assert build(plan_of(LastUpdate(), cluster(3)), outputs) == (
        "Done in cluster etcd: etcd-1, etcd-2 and etcd-3 formed a new cluster."
    )


def test_a_version_is_reported_when_all_members_run_it():
    outputs = ran("rollout", 3, restarted=True, all_run_version=True)
    assert summary(outputs) == "etcd-3 restarted; all members run etcd 3.6.14."


@pytest.mark.parametrize(("number", "before"), [(1, {}), (2, restore(1))])
def test_a_second_restore_is_reported_like_the_first(number, before):
    assert summary(restore(number), before, cluster(3, restore=Restore(number, file="a"))) == (
        "restored a-backup from local; etcd-2 kept the former data as"
        f" member.before-restore-{number}; etcd-2 and etcd-3 joined."
    )


def test_a_continued_restore_is_reported_but_not_an_earlier_one():
    repeated = ran("restore-switch", 1, number=1)
    assert "restored a-b" in summary(repeated, restore(1), cluster(3, restore=Restore(1, file="a")))
    assert not summary(restore(1), restore(1), cluster(3, restore=Restore(2, file="a")))


def test_a_removal_alone_is_reported_before_and_after_the_deletions():
    plan = plan_of(state_after(recorded(cluster(3))), cluster(2))
    assert build(plan, {}) == "Done in cluster etcd: etcd-3 leaves at the end."
    assert build(plan, {}, is_over=True) == "Done in cluster etcd: etcd-3 left."


def test_a_partial_update_promises_no_deletion():
    previous = state_after(recorded(cluster(3, users=(User("app", (), "a password"),))))
    condition = "at the end, unless --target or --exclude skips that"
    assert build(plan_of(previous, cluster(2)), {}, is_whole=False) == (
        f"Done in cluster etcd: etcd-3 leaves {condition}; user app is removed {condition}."
    )


def test_a_lost_member_is_reported_by_the_update_that_removes_it():
    model, removal = with_instance(cluster(3), 3, lost=True), ran("lost", 3)
    assert summary(removal, model=model) == "etcd-3 was removed as lost."
    assert summary({}, model=model) == summary(removal, removal, model) == ""


def test_a_renewal_is_reported_unless_the_update_may_have_skipped_it():
    plan = plan_of(state_after(recorded(cluster(3))), cluster(3, cert_generation=2))
    assert build(plan, {}) == "Done in cluster etcd: renewed all certificates."
    assert build(plan, {}, is_whole=False) == ""
