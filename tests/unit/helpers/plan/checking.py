"""Helpers that run the checks of an update, and give a plan what they read."""

from dataclasses import replace

from etcd_component.plan.checks import CheckStage, run_stages
from tests.unit.helpers.plan.plans import stack_plan_of


def refused(state, *models, stage=None):
    """Return the refusals of one stage, or else those with which a review of the edit ends."""
    stages = [stage] if stage else [CheckStage.PRECONDITION, CheckStage.EDIT]
    return [*run_stages(stack_plan_of(state, *models), *stages).refusals]


def in_run(plan, **values):
    """Return the plan with these fields of its `RunContext`."""
    return replace(plan, run=replace(plan.run, **values))


def having_seen(plan, **values):
    """Return the plan with these fields of its `Observations`."""
    return replace(plan, observed=replace(plan.observed, **values))
