"""Without room for a state in a local directory, only a recovery starts."""

from collections.abc import Iterator
from typing import Final

from etcd_component.plan import recovery
from etcd_component.plan.problem import PlanProblem
from etcd_component.plan.types import ClusterPlan, StackPlan

_MEMBER_BYTES: Final = 350 * 1024
"""What a member adds to the state at most; see docs/reference/benchmarks.md."""


def growth(stack: StackPlan) -> int:
    """Return about how many bytes the update adds to the state."""
    return _MEMBER_BYTES * sum(len(plan.joining) for plan in stack.clusters)


def refuse_without_room(stack: StackPlan) -> Iterator[PlanProblem]:
    """Refuse an update if the disk of its state is nearly full. Only warn in a recovery."""
    if (shortage := stack.observed.state_shortage) and not _is_bystander(stack):
        is_warning = _is_recovery(stack)
        remedy = shortage.remedy if is_warning else shortage.remedy + ", and repeat the command"
        yield PlanProblem("", shortage.problem, remedy, is_warning=is_warning, separator=". Fix: ")


def may_wait(stack: StackPlan) -> bool:
    """Return whether the update may be stopped for the sake of the state's copy."""
    # The members' health may be unknown, so exempt each edit that may be a recovery.
    may_recover = any(plan.may_recover for plan in stack.clusters)
    return not (may_recover or _is_recovery(stack) or _is_bystander(stack))


def _is_recovery(stack: StackPlan) -> bool:
    others = [plan for plan in stack.clusters if not _recovers(stack, plan)]
    has_ordinary = any(recovery.classify(stack, plan).has_ordinary for plan in others)
    return len(others) < len(stack.clusters) and not has_ordinary


def _recovers(stack: StackPlan, plan: ClusterPlan) -> bool:
    # A preview that asks no member cannot tell, so it leaves the decision to its update.
    is_unobserved = stack.run.is_preview and plan.cluster.name not in stack.observed.patroni
    return recovery.is_recovery(stack, plan) or (is_unobserved and plan.may_recover)


def _is_bystander(stack: StackPlan) -> bool:
    """Return whether nothing is asked of these clusters, while another one may recover."""
    others = stack.previous.clusters.keys() - {plan.cluster.name for plan in stack.clusters}
    is_asked = any(
        plan.has_operation or recovery.classify(stack, plan).has_ordinary for plan in stack.clusters
    )
    return bool(others) and not (stack.run.whole_stack or is_asked)
