"""A deferral registers the repairs and nothing that ends a token, and then fails the program."""

from dataclasses import replace

import pulumi
import pytest

from etcd_component.advice.message import Message
from etcd_component.plan.delivery.types import Deferral
from etcd_component.remote_agent.calls import Agent, CallError
from etcd_component.resources.engine import run
from etcd_component.resources.review.result import ReviewedClusters, ReviewResult
from etcd_component.state.last_update import parse
from tests.unit.helpers.model.models import with_instance
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import FAILED, Recording, cluster, record
from tests.unit.helpers.state.half_done import exported


def deferred(model, serving, leaving=(), rejoining=(), **options):
    """Return the Commands that an update of five members registers before it fails."""
    before, recording = parse(exported(cluster(5))), Recording()
    problem = Message.refusal("cluster etcd", "Patroni is unsafe")
    deferral = Deferral(frozenset(serving), leaving, problem, frozenset(rejoining))
    plan = replace(*stack_plan_of(before, model).clusters, deferral=deferral)
    with pytest.raises(pulumi.RunError, match="Patroni is unsafe"):
        record(
            model,
            before=before,
            recording=recording,
            waits=False,
            program=lambda: run.current().state(ReviewedClusters).update(etcd=ReviewResult(plan)),
            **options,
        )
    assert ("pulumi:index:Stash", "etcd-deferral") not in recording.resources
    return recording.commands


def test_only_the_members_that_do_not_serve_are_started_or_removed():
    model = cluster(5, election_timeout=2000)
    model = replace(model, instances=(*model.instances[:4], replace(model.instances[4], lost=True)))
    names = deferred(model, {"etcd-1", "etcd-2", "etcd-4"}).keys()
    assert {"etcd-1-config", "etcd-3-member", "etcd-3-rollout", "etcd-5-lost"} <= names
    assert not names & {f"etcd-{n}-{step}" for n in (1, 2, 4) for step in ("member", "rollout")}
    assert all(name.split("-")[1].isdigit() for name in names), "no step changes a user"


def test_a_serving_voter_rejoins_under_an_alarm_and_none_restarts():
    model = with_instance(cluster(5, election_timeout=2000), 2, rejoin=1)
    names = deferred(model, {each.name for each in model.instances}, rejoining={"etcd-2"})
    assert [name for name in names if name.endswith(("-member", "-rollout"))] == ["etcd-2-member"]


@pytest.mark.parametrize("state", [{}, {"etcd-1-config": FAILED}])
def test_the_members_that_may_leave_are_asked_unless_a_step_has_failed(monkeypatch, state):
    calls = []

    def refuse(agent, command, **_):
        calls.append((agent.name, command))
        raise CallError(agent, "no route to host")

    monkeypatch.setattr(Agent, "call", refuse)
    deferred(cluster(2), {"etcd-1", "etcd-2", "etcd-3"}, ("etcd-4", "etcd-5"), state=state)
    assert sorted(calls) == ([] if state else [("etcd-4", "leave"), ("etcd-5", "leave")])


def test_a_repair_has_other_dependencies_than_a_saved_plan_would_expect():
    model = cluster(5, election_timeout=2000)
    planned = record(model, before=parse(exported(cluster(5)))).commands
    assert "etcd-1-member" in planned["etcd-3-rollout"].depends_on
    assert "etcd-1-member" not in deferred(model, {"etcd-1"})["etcd-3-rollout"].depends_on
