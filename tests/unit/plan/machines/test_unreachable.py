"""An update with a higher quota goes on without a machine that is down, if the quorum allows."""

from dataclasses import replace

import pytest

from etcd_component.model import resource_names
from etcd_component.plan.checks import CheckStage, run_stages
from etcd_component.plan.machines import unreachable
from etcd_component.plan.pki import ca_rotation
from etcd_component.plan.types import names_of
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import having_seen
from tests.unit.helpers.plan.full_cluster import HIGH, LOW, RAISED, marked, members
from tests.unit.helpers.plan.plans import plan_of, stack_plan_of
from tests.unit.helpers.program.recording import cluster, record, recorded
from tests.unit.helpers.state.exported import state_after


@pytest.fixture(scope="module")
def previous():
    return state_after(recorded(cluster(5, quota_bytes=LOW)))


def test_machines_are_asked_for_a_higher_quota_only(previous):
    assert len(unreachable.instances_to_probe(plan_of(previous, RAISED))) == 5
    assert (
        unreachable.instances_to_probe(
            plan_of(previous, cluster(5, quota_bytes=LOW, log_level="warn"))
        )
        == []
    )


def test_one_of_five_is_left_out_also_when_the_others_have_the_quota(previous):
    for quota in (LOW, HIGH):
        model = unreachable.leave_out_silent(
            plan_of(previous, RAISED), ["etcd-2"], members(2, quota=quota)
        )
        assert marked(model) == ["etcd-2"]
    assert names_of(plan_of(previous, model).restarting) == [
        "etcd-1",
        "etcd-3",
        "etcd-4",
        "etcd-5",
    ]
    (warning,) = unreachable.warn_of_skipped_members(plan_of(previous, model))
    assert warning == Code("absent-members-skipped", names="etcd-2")
    assert warning.text == (
        "this update leaves out etcd-2, because a higher etcd_quota or the removal of a client must"
        " not wait for a machine without a working login or disk; `etcd-cluster status` shows the"
        " cause."
    )


def test_a_member_that_runs_or_whose_machine_answers_is_not_left_out(previous):
    assert (
        marked(unreachable.leave_out_silent(plan_of(previous, RAISED), ["etcd-2"], members())) == []
    )
    assert marked(unreachable.leave_out_silent(plan_of(previous, RAISED), [], members(2))) == []


def test_no_other_restart_leaves_a_machine_out(previous):
    other = cluster(5, quota_bytes=LOW, log_level="warn")
    assert (
        marked(unreachable.leave_out_silent(plan_of(previous, other), ["etcd-2"], members(2))) == []
    )


def test_a_quorum_without_a_spare_voter_is_refused_with_the_ways_out(previous):
    plan = having_seen(stack_plan_of(previous, RAISED), beside_absent={"etcd": members(2, 3)})
    (refusal,) = run_stages(plan, CheckStage.ABSENT).refusals
    assert refusal == Code("quota-restart-without-spare-voter")
    assert str(refusal) == (
        "cluster etcd: no member can restart with a higher etcd_quota while a voter is down, and"
        " the quorum needs all others (etcd-2 does not answer: timeout); start the members that are"
        " down; or if a machine is gone for good, set etcd_lost: true on it and run `pulumi up`"
        " [rule: no-voter-to-spare]"
    )


def test_nothing_runs_on_an_absent_machine_and_no_rotation_is_recorded_without_it(previous):
    rotating = replace(RAISED, settings=replace(RAISED.settings, ca_trusted=(1, 2)))
    model = unreachable.leave_out_silent(plan_of(previous, rotating), ["etcd-2"], members(2))
    run = record(model, before=previous)
    remote = [each for each in run.resources.values() if each.type.startswith("command:remote")]
    frozen = {each.name for each in remote if "*" in each.ignore_changes}
    assert frozen == {each.name for each in remote if each.name.startswith("etcd-2-")}
    stashes = {name for kind, name in run.resources if kind.endswith("Stash")}
    assert "etcd-certified" in stashes
    assert (
        resource_names.ca_step("etcd", ca_rotation.trusted_labels(model), "trusted") not in stashes
    )
