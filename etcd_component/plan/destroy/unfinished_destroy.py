"""The plan for an update that brings a cluster back after a destroy has stopped halfway."""

from etcd_component.model import Cluster
from etcd_component.plan.types import UnfinishedDestroy
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord


def build_plan(previous: ClusterRecord, cluster: Cluster) -> UnfinishedDestroy | None:
    """Return what the destroy has left, or None if none is under way."""
    if Operation.DESTROY not in previous.under_way:
        return None
    uninstalled = (
        each
        for each in cluster.present
        if not previous.instance(each.name).is_member
        and (each.name in previous.instances or each.endpoint in previous.endpoints)
    )
    return UnfinishedDestroy(tuple(uninstalled), survivors=tuple(previous.present))
