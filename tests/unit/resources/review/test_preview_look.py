"""A preview looks at the servers, unless an update without a change follows it unasked."""

from unittest.mock import Mock

import pytest

from etcd_component.model import User
from etcd_component.resources.engine import run
from etcd_component.resources.review import phases
from etcd_component.state.last_update import parse
from etcd_component.state.records.stack import StackRecord
from tests.unit.helpers.messages import run_under_cli
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import exported


@pytest.fixture
def looks(monkeypatch):
    def preview(model, follows="confirmed"):
        plan = stack_plan_of(parse(exported(cluster(3))), model)
        run_under_cli(
            monkeypatch, update_follows=bool(follows), is_confirmed=follows == "confirmed"
        )
        monkeypatch.setattr(run, "current", run.EngineRun)
        monkeypatch.setattr("etcd_component.observe.drift.DriftObserver", Mock())
        monkeypatch.setattr(phases, "PreviewLook", look := Mock())
        review = phases.UpdateReview(plan.configuration)
        review._plan, review._may_connect = plan, True
        review._start_drift()
        return look.called

    return preview


def test_a_confirmed_update_without_a_change_leaves_the_visit_to_its_delivery(looks):
    assert not looks(cluster(3))


def test_it_looks_before_a_question(looks):
    assert looks(cluster(3), follows="1")


@pytest.mark.parametrize("model", [cluster(2), cluster(3, users=(User("app", ()),))])
def test_it_looks_before_a_confirmed_change(looks, model):
    assert looks(model)


def test_it_looks_if_the_update_must_not_deliver(looks, monkeypatch):
    monkeypatch.setenv("PULUMI_OPTION_EXPECT_NO_CHANGES", "true")
    assert looks(cluster(3))


@pytest.mark.parametrize("is_recorded", [True, False])
def test_only_a_stack_with_a_recorded_cluster_is_inspected_for_drift(monkeypatch, is_recorded):
    plan = stack_plan_of(parse(exported(cluster(3))) if is_recorded else StackRecord(), cluster(3))
    monkeypatch.setattr(run, "current", run.EngineRun)
    monkeypatch.setattr("etcd_component.observe.drift.DriftObserver", observer := Mock())
    monkeypatch.setattr(phases, "PreviewLook", Mock())
    review = phases.UpdateReview(plan.configuration)
    review._plan, review._may_connect = plan, True
    review._start_drift()
    assert observer.called == is_recorded
