"""The check that an update stores no personal SSH key; `model.unnamed_keys` has the rule."""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.model import unnamed_keys
from etcd_component.plan.problem import PlanProblem
from etcd_component.plan.recovery import is_recovery
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.shared.operations.operations import Operation


def refuse_unnamed(stack: StackPlan) -> Iterator[PlanProblem]:
    """Refuse an update whose logins need an unnamed key, or warn of it in a recovery."""
    if not stack.run.is_update:
        return
    nodes = [node.login for node in stack.configuration.nodes.values()]
    if may_store(stack):
        # The servers of clients have no steps, so their keys stay out of the state even now.
        for key in unnamed_keys.find(nodes):
            text = Coded(
                "ssh-key-stored-in-recovery",
                "this recovery stores your private SSH key {file} in the state",
                file=key.file,
            )
            stored = text + ", so replace that key on the machines"
            advice = ". To keep it out, "
            yield PlanProblem(
                "", text, key.remedy(), is_warning=True, afterwards=stored, separator=advice
            )
    elif not _may_be_bystander(stack):
        servers = [server.login for server in stack.configuration.servers]
        for key in unnamed_keys.find([*nodes, *servers]):
            yield PlanProblem("SSH login", key.problem, key.remedy(), separator=". Fix: ")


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


def _may_be_bystander(stack: StackPlan) -> bool:
    """Return whether a refusal might block the recovery of a cluster that has its own review.

    Unchanged steps keep their recorded login, and `resources.engine.transport` refuses the others.
    """
    own = {plan.cluster.name for plan in stack.clusters}
    if stack.run.whole_stack or stack.previous.clusters.keys() <= own:
        return False
    return not any(plan.operations or plan.joining for plan in stack.clusters)
