"""These helpers plan an update after a parsed state, a record, or None for no state."""

import time

from etcd_component.inventory import Configuration
from etcd_component.plan.build import plan_cluster, plan_stack
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord
from tests.unit.exported import stack_of


def stack_plan_of(state, *models, monitor=None, now=None):
    """Plan a stack with these clusters. `now` is in seconds since 1970."""
    previous = state if isinstance(state, StackRecord) else stack_of(state)
    return plan_stack(previous, Configuration(models, (), monitor), now or time.time())


def plan_of(state, model, now=None):
    """Plan one cluster."""
    if isinstance(state, ClusterRecord):
        return plan_cluster(state, model, now or time.time())
    return stack_plan_of(state, model, now=now).cluster(model.name)
