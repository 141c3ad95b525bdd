"""Which clusters belong to one review, the planning and checking before an update.

A Pulumi program may declare its clusters in several *calls*, such as one constructor for each
cluster. Each call is reviewed alone, so a cluster that it lacks is not necessarily being removed.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.inventory.checks import cross_checks
from etcd_component.plan.types import ClusterPlan, StackPlan
from etcd_component.state.records.stack import StackRecord


def records_under_review(plan: StackPlan) -> StackRecord:
    """Return the stack's record without the clusters that another call may declare.

    Keep an undeclared cluster if this configuration takes its port or data directory, because no
    other call can declare that cluster then.
    """
    if plan.run.whole_stack:
        return plan.previous
    clusters = plan.configuration.clusters
    own = [instance for cluster in clusters for instance in cluster.instances]
    directories = {(each.node.address, each.data_dir) for each in own}
    displaced = {
        record.name
        for record in map(plan.previous.cluster, plan.run.undeclared)
        if {*record.peer_urls.values()} & {each.peer_url for each in own}
        or directories & {(each.address, each.data_dir) for each in record.instances.values()}
    }
    return plan.previous.with_only(displaced | {each.name for each in clusters})


def refuse_clash_with_other_calls(plan: StackPlan) -> Iterator[Message]:
    """Refuse a name, port or directory that a cluster of another call already has."""
    for error in cross_checks.find_conflicts_between_loads(
        plan.configuration.clusters, plan.run.declared
    ):
        text = Coded("clash-with-other-call", "{reason}", reason=error.problem)
        yield Message.refusal(error.location, text, by_hand(Action.OTHER, error.fix))


def advise_on_other_clusters(stack: StackPlan, plan: ClusterPlan) -> Iterator[str]:
    """Yield advice on how to update only another cluster of the stack, with `--target`.

    Use it only in a refusal that does not apply when `--target` leaves this cluster out.
    """
    if name := min(stack.previous.clusters.keys() - {plan.cluster.name}, default=""):
        # The pattern for a cluster `etcd` would also match the steps of a cluster `etcd-b`. In such
        # a case, target each instance by its name.
        is_prefix = plan.cluster.name.startswith(f"{name}-")
        owners = sorted(stack.previous.cluster(name).instances) if is_prefix else [name]
        flags = " ".join(f"--target '**::{each}-*'" for each in owners)
        yield f"To repair another cluster meanwhile, such as {name}, update with `{flags}`"
