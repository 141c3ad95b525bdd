"""A preview inspects the nodes during its checks, if an update has used their logins."""

from contextlib import suppress
from dataclasses import replace

import pulumi
import pytest

from etcd_component.observe import drift
from etcd_component.resources.engine import run
from etcd_component.resources.review import phases
from etcd_component.state.last_update import parse
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.program.recording import cluster
from tests.unit.helpers.state.half_done import exported
from tests.unit.helpers.state.transports import with_openssh

KNOWN = with_openssh(cluster(3))


class PlanBeginsError(Exception):
    pass


def with_first(model, **changes):
    first, *others = model.instances
    return replace(model, instances=(replace(first, **changes), *others))


def with_login(model, **changes):
    node = model.instances[0].node
    return with_first(model, node=replace(node, login=replace(node.login, **changes)))


@pytest.fixture
def inspected(monkeypatch):
    """The instances whose inspection has started."""
    found = []
    monkeypatch.setattr(drift, "_start_thread", lambda _, subject: found.append(subject))
    return lambda: [each for each in found if hasattr(each, "node")]


@pytest.fixture
def review_until_plan(monkeypatch):
    def begin_plan():
        raise PlanBeginsError

    def start(before, model, *, is_preview=True, may_connect=True):
        plan = stack_plan_of(parse(exported(before)), model)
        monkeypatch.setattr(run, "current", lambda: run.EngineRun(plan.previous))
        monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: is_preview)
        monkeypatch.setattr(phases, "PreviewLook", lambda _: None)
        review = phases.UpdateReview(plan.configuration)
        review._plan, review._may_connect, review._plan_update = plan, may_connect, begin_plan
        review._require_workstation = lambda: None
        with suppress(PlanBeginsError):
            review.perform()
        return review

    return start


def test_known_nodes_are_inspected_before_the_plan_and_only_once(review_until_plan, inspected):
    review = review_until_plan(KNOWN, KNOWN)
    assert inspected() == [*KNOWN.instances]
    review._start_drift()
    assert inspected() == [*KNOWN.instances]


@pytest.mark.parametrize(
    "model",
    [
        with_openssh(cluster(4)),
        with_login(KNOWN, host="10.10.10.99"),
        with_login(KNOWN, user="other"),
        with_login(KNOWN, host_key=None, first_use=True),
    ],
)
def test_a_new_login_is_used_only_after_the_checks(review_until_plan, inspected, model):
    review = review_until_plan(KNOWN, model)
    assert inspected() == []
    review._start_drift()
    assert inspected() == [*model.instances]


def test_the_built_in_transport_waits_for_the_checks(review_until_plan, inspected):
    review_until_plan(cluster(3), cluster(3))
    assert inspected() == []


@pytest.mark.parametrize("options", [{"is_preview": False}, {"may_connect": False}])
def test_an_update_or_an_offline_preview_inspects_nothing(review_until_plan, inspected, options):
    review_until_plan(KNOWN, KNOWN, **options)
    assert inspected() == []


def test_nodes_that_the_review_has_changed_are_inspected_again(review_until_plan, inspected):
    review = review_until_plan(KNOWN, KNOWN)
    completed = with_login(KNOWN, host_key="ssh-ed25519 BBBB")
    configuration = replace(review.configuration, clusters=(completed,))
    review._plan = replace(review._plan, configuration=configuration)
    review._start_drift()
    assert inspected() == [*KNOWN.instances, *completed.instances]
