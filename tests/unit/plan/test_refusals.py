"""Refusals in a preview that follow from the state. The agent decides by the same rules."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest

from etcd_component.advice.message import Message
from etcd_component.model import Cluster
from etcd_component.plan import conflicts
from etcd_component.plan.checks import CheckStage
from etcd_component.plan.members.learners import refuse_join_over_limit
from etcd_component.shared.operations.operations import Operation
from etcd_component.state import last_update
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.codes import Code
from tests.unit.helpers.plan.checking import refused
from tests.unit.helpers.plan.plans import plan_of
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import export, record_of, state_after


def after(version: str, size: int = 3) -> LastUpdate:
    return state_after(recorded(cluster(size, version=version)))


def with_instance(model: Cluster, seq: int, **changes: Any) -> Cluster:
    instances = tuple(
        dataclasses.replace(instance, **changes) if instance.seq == seq else instance
        for instance in model.instances
    )
    return dataclasses.replace(model, instances=instances)


def refusals_of(before: LastUpdate, desired: Cluster) -> list[Message]:
    return refused(before, desired, stage=CheckStage.PREDICTION)


SKIPPED = (
    "etcd changes by one minor version at a time; set etcd_version to a 3.6 release first, such as"
    " 3.6.18, and run `pulumi up`; then repeat this edit"
)


@pytest.mark.parametrize(
    ("before", "desired", "reason"),
    [
        ("3.6.14", "3.6.14", ""),
        ("3.6.14", "3.6.16", ""),
        ("3.6.14", "3.7.1", ""),
        ("3.5.35", "3.6.14", ""),
        ("3.7.1", "3.6.14", ""),
        ("3.5.35", "3.7.1", f"cannot change etcd 3.5.35 to 3.7.1: {SKIPPED}"),
        ("3.7.1", "3.5.35", f"cannot change etcd 3.7.1 to 3.5.35: {SKIPPED}"),
        (
            "3.5.31",
            "3.6.14",
            (
                "cannot change etcd 3.5.31 to 3.6.14: etcd-1 runs etcd 3.5.31, but an upgrade to"
                " 3.6 requires 3.5.32 or later; set etcd_version to such a 3.5 release first, such"
                " as 3.5.37, and run `pulumi up`; then repeat this edit"
            ),
        ),
        ("3.5.32", "3.6.14", ""),
    ],
)
def test_an_unsupported_change_of_the_minor_version_is_refused(
    before: str, desired: str, reason: str
) -> None:
    refusals = refusals_of(after(before, 1), cluster(1, version=desired))
    assert [*map(str, refusals)] == ([f"cluster etcd: {reason}"] if reason else [])


def test_a_declared_learner_changes_its_version_with_the_voters() -> None:
    before = state_after(recorded(with_instance(cluster(2), 2, learner=True)))
    assert refusals_of(before, with_instance(cluster(2, version="3.7.1"), 2, learner=True)) == []


def test_an_instance_cannot_join_during_a_change_of_version() -> None:
    (found,) = conflicts.refuse_conflicts(plan_of(after("3.6.14", 1), cluster(2, version="3.7.1")))
    assert found == Code("operation-denied", names="etcd-2", operation=Operation.GROW)
    assert found.text == "etcd-2 cannot join while the same update begins the upgrade"
    assert refusals_of(after("3.6.14", 1), cluster(2, version="3.6.16")) == []


def test_an_interrupted_change_of_version_may_be_continued_or_reverted() -> None:
    """The first of three members has been restarted with 3.6."""
    begun = export(recorded(cluster(3, version="3.6.14")))["deployment"]["resources"]
    newer = {
        resource["urn"]: resource for resource in begun if "::etcd-1-rollout" in resource["urn"]
    }
    state = export(recorded(cluster(3, version="3.5.35")))
    resources = state["deployment"]["resources"]
    state["deployment"]["resources"] = [
        newer.get(resource["urn"], resource) for resource in resources
    ]
    before = last_update.parse(state)
    assert refusals_of(before, cluster(3, version="3.6.14")) == []
    assert refusals_of(before, cluster(3, version="3.5.35")) == []
    (refusals,) = refusals_of(before, cluster(3, version="3.7.1"))
    assert refusals == Code("version-change-unsupported", desired="3.7.1")
    assert refusals == Code("version-change-incomplete")


@pytest.mark.parametrize(
    ("size", "lost", "is_refused"),
    [(3, (3,), False), (3, (2, 3), True), (4, (4,), False), (4, (3, 4), True), (5, (4, 5), False)],
)
def test_lost_voters_without_a_remaining_quorum_are_refused(
    size: int,
    lost: tuple[int, ...],
    is_refused: bool,
) -> None:
    desired = cluster(size)
    for seq in lost:
        desired = with_instance(desired, seq, lost=True)
    refusals = refusals_of(after("3.6.14", size), desired)
    assert refusals == [Code("removal-loses-quorum", voters=size)] * is_refused


def test_a_learner_does_not_count_for_the_quorum_that_removes_a_lost_voter():
    model = with_instance(cluster(3), 3, learner=True)
    (refusal,) = refusals_of(state_after(recorded(model)), with_instance(model, 2, lost=True))
    assert str(refusal) == (
        "cluster etcd: cannot remove etcd-2: 1 of 2 voters would remain (quorum 2); restart one of"
        " them, or correct its address if that has changed; if they are lost for good, restore the"
        " data of a survivor (etcd_restore)"
    )


def test_a_single_voter_can_remove_a_lost_learner():
    model = with_instance(cluster(2), 2, learner=True)
    assert refusals_of(state_after(recorded(model)), with_instance(model, 2, lost=True)) == []


def test_lost_voters_that_are_already_removed_are_not_counted() -> None:
    desired = with_instance(cluster(3), 3, lost=True)
    assert refusals_of(state_after(recorded(desired)), desired) == []


def test_without_a_state_nothing_is_refused() -> None:
    assert refusals_of(None, cluster(3, version="3.7.1")) == []
    assert refusals_of(LastUpdate(), cluster(3, version="3.7.1")) == []


@pytest.mark.parametrize(
    ("numbers", "promoted", "refused"),
    [
        ((1, 2, 3), False, True),
        ((1, 3), False, True),
        ((1, 2), False, False),
        ((1, 2, 3), True, False),
    ],
)
def test_a_new_member_is_refused_until_the_learner_is_promoted(
    numbers: tuple[int, ...], promoted: bool, refused: bool
) -> None:
    """Instance 2 is a learner, and instance 3 is new."""

    def model_of(seqs: tuple[int, ...], *, learner: bool) -> Cluster:
        model = cluster(3)
        instances = tuple(
            dataclasses.replace(instance, learner=learner and instance.seq == 2)
            for instance in model.instances
            if instance.seq in seqs
        )
        return dataclasses.replace(model, instances=instances)

    before = state_after(recorded(model_of((1, 2), learner=True)))
    errors = [*refuse_join_over_limit(plan_of(before, model_of(numbers, learner=not promoted)))]
    assert errors == [Code("too-many-learners", joining="etcd-3", learners="etcd-2")] * refused


@pytest.mark.parametrize(
    ("change", "version"), [(Operation.UPGRADE, "3.7.1"), (Operation.DOWNGRADE, "3.5.35")]
)
def test_a_half_done_join_lets_no_further_member_into_a_change_of_version(change, version):
    unjoined = {"etcd-2-member", "etcd-2-rollout"}
    before = recorded(cluster(2, version="3.6.14"))
    joining = record_of(state_after(before, without=lambda each: each.name in unjoined))
    assert joining.under_way == {Operation.GROW}
    assert not [*conflicts.refuse_conflicts(plan_of(joining, cluster(3, version="3.6.14")))]
    (found,) = conflicts.refuse_conflicts(plan_of(joining, cluster(3, version=version)))
    assert found == Code("version-during-join")

    both = dataclasses.replace(joining, under_way=joining.under_way | {change})
    (found,) = conflicts.refuse_conflicts(plan_of(both, cluster(3, version=version)))
    assert found.text == f"etcd-3 cannot join while the {change.noun} has not finished"
    assert not [*conflicts.refuse_conflicts(plan_of(both, cluster(2, version=version)))]
