"""A preview predicts the refusals of the nodes, and no others."""

import dataclasses
import ssl

import pytest

from etcd_component.etcd_api.members import Alarm
from etcd_component.model import Restore
from etcd_component.preview.gates import refusals
from etcd_component.shared.operations.operations import Operation, Situation
from etcd_component.status.analysis import analyze
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.plans import plan_of, plan_with
from tests.unit.helpers.program.recording import cluster
from tests.unit.preview.predictions import RESTARTED, observation, predict, previous, state
from tests.unit.status.observations import with_facts, with_members, with_members_down, with_status

__all__ = ["observation", "predict", "previous", "state"]

GROWN = cluster(4)


def with_alarm(seen, kind):
    return with_members(seen, *seen.status.members, alarms=(Alarm(1, kind),))


def with_third_lost(model):
    instances = (dataclasses.replace(each, lost=each.seq == 3) for each in model.instances)
    return dataclasses.replace(model, instances=tuple(instances))


@pytest.mark.parametrize(("lag", "blocks"), [(999, False), (1000, True), (85_000, True)])
def test_a_voter_that_lags_blocks_the_restart_of_the_others(observation, predict, lag, blocks):
    for seq, applied in ((1, 90_000), (2, 90_000), (3, 90_000 - lag)):
        observation = with_status(observation, seq, index=90_000, applied=applied)
    reason = f"etcd-3 is {lag} entries behind, so etcd-1 and etcd-2 would not restart"
    assert predict(observation, RESTARTED) == ([reason] if blocks else [])


def test_a_voter_of_another_cluster_blocks_restarts(observation, predict):
    for seq, cluster_id in ((1, 7), (2, 7), (3, 8)):
        observation = with_facts(observation, seq, cluster_id=cluster_id)
    reason = "the cluster is split; `etcd-cluster status` has the steps for the side that you keep"
    assert reason in predict(observation, RESTARTED)


def test_a_member_that_is_down_restarts_without_the_gate(observation, predict):
    for seq in (2, 3):
        observation = stopped(observation, seq, unit="failed", crash="panic", crash_kind="data")
    (reason,) = predict(observation, RESTARTED)
    assert reason.endswith("so etcd-1 would not restart")


def stopped(seen, seq, **facts):
    facts = {"unit": "inactive", "data": "whole"} | facts
    return with_facts(with_members_down(seen, seq), seq, **facts)


@pytest.mark.parametrize("model", [RESTARTED, cluster(3, version="3.7.3")])
def test_new_files_start_a_stopped_member_first(observation, predict, model):
    assert predict(stopped(observation, 3), model) == []
    assert predict(stopped(observation, 3, data="none"), model) != []
    assert predict(stopped(observation, 3, crash="panic", crash_kind="data"), model) != []
    off = dataclasses.replace(observation, facts={**observation.facts, "etcd-3": "no answer"})
    assert predict(with_members_down(off, 3), model) != []


def test_a_repair_starts_a_stopped_member_first(observation, predict):
    instances = (dataclasses.replace(each, repair=int(each.seq == 3)) for each in GROWN.instances)
    repaired = dataclasses.replace(GROWN, instances=tuple(instances))
    assert predict(stopped(observation, 3), GROWN) != []
    assert predict(stopped(observation, 3), repaired) == []


def switched_off(seen, seq):
    seen = dataclasses.replace(seen, facts={**seen.facts, f"etcd-{seq}": "no answer"})
    return with_members_down(seen, seq)


@pytest.mark.parametrize(
    ("model", "facts"),
    [(RESTARTED, {}), (with_instance(RESTARTED, 3, rejoin=1), {"data": "none"})],
    ids=["start", "rejoin"],
)
def test_a_member_that_comes_back_hides_no_other_refusal(observation, predict, model, facts):
    seen = stopped(observation, 3, **facts)
    assert predict(seen, model) == []
    assert predict(switched_off(seen, 2), model) == [
        "etcd-2 is unhealthy (no answer), so etcd-1 would not restart"
    ]
    (reason,) = predict(with_alarm(with_databases(seen, 8192, 8192, 8192), "NOSPACE"), model)
    assert reason.startswith("no member restarts while the alarm NOSPACE is raised")


def test_a_start_hides_no_objection_to_the_version(observation, predict):
    for seq in (1, 2):
        observation = with_status(observation, seq, version="3.5.35", cluster_version="3.5.0")
    (reason,) = predict(stopped(observation, 3), cluster(3, version="3.7.3"))
    assert "one minor version at a time" in reason


@pytest.mark.parametrize("model", [RESTARTED, cluster(4, log_level="warn")])
def test_members_that_are_started_bring_the_quorum_back(observation, predict, model):
    alone = with_status(observation, 1, healthy=False, has_leader=False, is_leader=False)
    assert predict(stopped(stopped(alone, 2), 3), model) == []


@pytest.mark.parametrize(("seq", "blocks"), [(1, False), (2, True)])
def test_a_rejoin_ends_only_the_corruption_of_its_own_member(observation, predict, seq, blocks):
    members = observation.status.members
    seen = with_members(observation, *members, alarms=(Alarm(members[0].id, "CORRUPT"),))
    assert bool(predict(seen, with_instance(RESTARTED, seq, rejoin=1))) is blocks


@pytest.mark.usefixtures("predict")
def test_a_join_does_not_wait_for_the_restart_of_a_stopped_member(observation):
    step = plan_with(restarts=("etcd-1",), size=4)
    (reason,) = refusals(analyze(stopped(observation, 1)), step)
    assert reason.endswith("so etcd-4 could not join")


@pytest.mark.parametrize(("seq", "blocks"), [(1, False), (2, True)])
def test_a_stopped_member_that_has_its_files_blocks_only_earlier_restarts(
    observation, predict, seq, blocks
):
    step = plan_with(restarts=("etcd-1", "etcd-2", "etcd-3"))
    assert bool([*refusals(analyze(stopped(observation, seq)), step)]) is blocks


@pytest.mark.parametrize("model", [RESTARTED, GROWN])
def test_a_lost_member_is_removed_before_others_join_or_restart(observation, predict, model):
    assert predict(with_members_down(observation, 3), with_third_lost(model)) == []


def test_a_lost_member_is_removed_by_a_quorum_only(observation, predict):
    assert predict(with_members_down(observation, 2, 3), with_third_lost(cluster(3))) == [
        "etcd-3 could not be removed: 2 of 3 voters must be healthy, but only 1 are"
    ]


@pytest.mark.parametrize("learner", [False, True])
def test_only_a_new_voter_lets_all_former_voters_leave(observation, predict, learner):
    new = dataclasses.replace(GROWN.instances[3], learner=learner)
    assert bool(predict(observation, dataclasses.replace(GROWN, instances=(new,)))) is learner


def test_corruption_blocks_a_join_but_a_full_database_does_not(observation, predict):
    assert predict(with_alarm(observation, "NOSPACE"), GROWN) == []
    assert predict(with_alarm(observation, "CORRUPT"), GROWN) == [
        "the alarm CORRUPT is raised, so etcd-4 could not join"
    ]


def with_databases(seen, size, *quotas):
    """In MiB."""
    for seq, quota in enumerate(quotas, 1):
        seen = with_status(seen, seq, size=size << 20, quota=quota << 20)
    return seen


def test_a_higher_quota_finishes_an_upgrade_under_nospace(observation, predict):
    full = with_alarm(with_databases(observation, 16, 16, 16, 16), "NOSPACE")
    half = with_status(full, 1, version="3.7.1")
    assert predict(half, cluster(3, version="3.7.1", quota_bytes=64 << 20)) == []
    (reason,) = predict(half, cluster(3, version="3.7.1", quota_bytes=16 << 20))
    assert reason.startswith("no member restarts while the alarm NOSPACE is raised: run `etcd-")


def test_the_last_member_gets_the_higher_quota_under_nospace(observation, predict):
    returned = with_alarm(with_databases(observation, 16, 64, 64, 16), "NOSPACE")
    assert predict(returned, cluster(3, quota_bytes=64 << 20)) == []


def test_an_alarm_that_the_gate_would_disarm_blocks_nothing(observation, predict):
    roomy = with_alarm(with_databases(observation, 16, 8192, 8192, 8192), "NOSPACE")
    assert predict(roomy, RESTARTED) == []


@pytest.mark.parametrize("size", [3, 4])
def test_a_quota_below_the_database_is_foreseen_with_one_that_fits(observation, predict, size):
    seen = with_databases(observation, 20, 8192, 8192, 8192)
    (reason,) = predict(seen, cluster(size, quota_bytes=16 << 20))
    assert "etcd-1 has 20.0 MiB and etcd_quota is 16 MiB" in reason
    assert "Set etcd_quota: 27MiB or more" in reason
    assert predict(seen, cluster(size, quota_bytes=27 << 20)) == []


def test_no_member_restarts_once_another_was_handed_back(observation, previous, monkeypatch):
    monkeypatch.setattr(ssl, "PEM_cert_to_DER_cert", str.encode)
    hand_back = frozenset({Operation.HAND_BACK})
    report = dataclasses.replace(
        analyze(observation), situation=Situation(hand_back, irreversible=hand_back)
    )
    (reason,) = refusals(report, plan_of(previous, RESTARTED))
    assert (
        "the former tool has a member again; if the cluster is protected, undo any new edit, set"
        " etcd_safeguard: false, and run `pulumi up` until the status no longer asks for it, even"
        " if it fails at a handed-back member; then hand the other members back, and run"
        " `etcd-cluster destroy` if the stack has no other cluster, else delete this one"
    ) in reason


def test_a_restore_does_not_change_the_minor_version(observation, predict):
    restore = Restore(1, "etcd-1", survivor="etcd-1")
    assert predict(observation, cluster(3, restore=restore)) == []
    (reason,) = predict(observation, cluster(3, restore=restore, version="3.7.3"))
    assert "Set etcd_version: 3.6.14 for the restore" in reason


def test_a_missing_disk_blocks_only_an_update_that_starts_its_member(observation, predict):
    seen = with_facts(observation, 3, missing_mount="/data")
    assert "etcd-3: /etc/fstab lists a disk for /data" in predict(seen, RESTARTED)[0]
    assert predict(seen, cluster(2)) == []
