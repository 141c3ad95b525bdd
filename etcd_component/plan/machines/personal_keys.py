"""The check that an update stores no personal SSH key; `model.unnamed_keys` has the rule."""

from etcd_component.plan.recovery import is_recovery
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.operations.operations import Operation


def may_store(stack: StackPlan) -> bool:
    """Return whether the update's steps may store an unnamed key, because it is a recovery."""
    return any(_recovers(stack, plan) for plan in stack.clusters)


def _recovers(stack: StackPlan, plan: ClusterPlan) -> bool:
    # A cluster whose creation was interrupted has no service to bring back.
    if Operation.CREATE in plan.previous.under_way and not plan.restore:
        return False
    # A preview that asks no machine cannot tell a repair from an ordinary restart.
    if plan.cluster.name not in stack.observed.patroni and plan.may_recover:
        return True
    return is_recovery(stack, plan)
