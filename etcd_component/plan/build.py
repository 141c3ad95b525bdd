"""These pure functions make the plan of an update. They refuse nothing: the checks do that."""

from dataclasses import replace

from etcd_component.inventory import Configuration
from etcd_component.model import Cluster
from etcd_component.plan import (
    adoption,
    failed_bootstrap,
    fencing,
    members,
    requests,
    restore,
    unfinished_destroy,
)
from etcd_component.plan.types import AdoptionPlan, ClusterPlan, Mode, StackPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.state.records.stack import StackRecord


def plan_stack(previous: StackRecord, configuration: Configuration, now: float) -> StackPlan:
    """Plan each cluster of a configuration. `now` is in seconds since 1970."""
    plans = (
        plan_cluster(previous.cluster(each.name), each, now) for each in configuration.clusters
    )
    return StackPlan(configuration, previous, now, tuple(plans))


def replan(plan: StackPlan, configuration: Configuration) -> StackPlan:
    """Plan those clusters again to which an observation has added something."""
    plans = (
        former if cluster is former.cluster else plan_cluster(former.previous, cluster, plan.now)
        for former, cluster in zip(plan.clusters, configuration.clusters, strict=True)
    )
    return replace(plan, configuration=configuration, clusters=tuple(plans))


def plan_cluster(previous: ClusterRecord, cluster: Cluster, now: float) -> ClusterPlan:
    """Decide what the update does to get from the recorded cluster to the declared one."""
    destroy = unfinished_destroy.planned(previous, cluster)
    adopted = adoption.planned(previous, cluster, destroy)
    restoring = restore.planned(previous, cluster)
    restore_number = restore.last_number(previous, cluster, destroy)
    mode = _mode(previous, adopted)
    declared = members.planned(previous, cluster, mode, restoring, restore_number, destroy)
    plan = ClusterPlan(
        cluster=cluster,
        previous=previous,
        now=now,
        mode=mode,
        bootstrap=failed_bootstrap.planned(previous, cluster, adopted, restore_number, destroy),
        members=declared,
        leaving=members.leaving(previous, cluster),
        lost=members.lost(previous, cluster, restoring),
        unjoined=failed_bootstrap.unjoined(previous, cluster, restoring, destroy),
        deletes_instances=bool(previous.instances.keys() - declared.keys()),
        restore=restoring,
        restore_number=restore_number,
        abandoned_restore=0 if restoring else previous.restoring,
        deletes_former_data=not restoring and restore.deletes_former_data(previous, cluster),
        fencing=fencing.planned(previous, cluster),
        unfinished_destroy=destroy,
        adoption=adopted,
    )
    return replace(plan, operations=tuple(requests.asked(plan)))


def _mode(previous: ClusterRecord, adopted: AdoptionPlan | None) -> Mode:
    if adopted and adopted.is_pending:
        return Mode.ADOPT
    return Mode.UPDATE if previous.members else Mode.CREATE
