"""Helpers that plan an update after a parsed state, a record, or None for no state."""

import time
from dataclasses import replace

from etcd_component.inventory import Configuration
from etcd_component.plan.build import plan_cluster, plan_stack
from etcd_component.plan.monitor.build import plan_monitor
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord
from tests.unit.helpers.program.recording import cluster, recorded
from tests.unit.helpers.state.exported import stack_of, state_after


def stack_plan_of(state, *models, monitor=None, now=None):
    """Plan a stack with these clusters. `now` is in seconds since 1970."""
    previous = state if isinstance(state, StackRecord) else stack_of(state)
    return plan_stack(previous, Configuration(models, (), monitor), now or time.time())


def plan_of(state, model, now=None):
    """Plan one cluster."""
    if isinstance(state, ClusterRecord):
        return plan_cluster(state, model, now or time.time())
    return stack_plan_of(state, model, now=now).cluster(model.name)


def plan_with(size=3, restarts=(), rejoins=(), **settings):
    """Plan an edit of three members that have their files, in which only those named change."""
    plan = plan_of(state_after(recorded(cluster(3))), cluster(size, **settings))
    members = {
        name: replace(each, starts_early=False, restarts=name in restarts, rejoins=name in rejoins)
        for name, each in plan.members.items()
    }
    return replace(plan, members=members)


def monitor_plan_of(state, monitor, *models):
    """Plan the monitor of these clusters."""
    return plan_monitor(stack_plan_of(state).previous.monitor, monitor, models, time.time())
