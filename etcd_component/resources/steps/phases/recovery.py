"""The phases that restore a cluster, and record the machines that missed a restore."""

from collections.abc import Mapping

import pulumi

from etcd_component.resources.engine.transport import StepCommand
from etcd_component.resources.steps import fenced_machines, restore
from etcd_component.resources.steps.context import ClusterContext
from etcd_component.resources.steps.phases.nodes import PreparedNodes


def record_fenced_machines(context: ClusterContext) -> None:
    """Record the machines that missed a restore, and so must stay off until they are wiped."""
    fenced_machines.record(context, context.child_options)


def restore_if_requested(
    context: ClusterContext, nodes: PreparedNodes, passwords: Mapping[str, pulumi.Output[str]]
) -> list[StepCommand]:
    """Restore the data once the nodes are prepared. Return no steps unless a restore is pending."""
    after = [*nodes.removals, *nodes.certificate_steps]
    return restore.register(context, nodes.instances, passwords, after=after)
