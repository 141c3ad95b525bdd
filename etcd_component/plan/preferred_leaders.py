"""Which voters the nodes prefer in handovers, and which nodes are yet to learn that. Pure.

The leader's zone is often changed because a zone is down. An outdated preference harms no data, so
a machine that is down keeps it until an update reaches it.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.model import Cluster, Instance
from etcd_component.model.words import join_words
from etcd_component.model.zones import Zones
from etcd_component.plan.problem import Problem
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.cluster import ClusterRecord


def names(cluster: Cluster) -> list[str]:
    """With the lost ones, so that marking one as lost changes nothing on the other machines."""
    return Zones.of(cluster).preferred(each.name for each in cluster.instances if not each.learner)


def is_outdated(previous: ClusterRecord, cluster: Cluster, instance: Instance) -> bool:
    """Whether the update writes or removes the preference on its node."""
    desired = names(cluster) if cluster.settings.leader_zone else None
    return previous.of(instance.name).preferred_leaders != desired


def unreached_members(plan: ClusterPlan) -> Iterator[Problem]:
    """Warn of the machines that keep their former preference, because they are down."""
    if missed := [each.name for each in plan.cluster.instances if each.keeps_preference]:
        yield Problem(
            plan.place,
            f"without a working login, {join_words(missed)} will not learn which voters to prefer"
            " as leader",
            Remedy("Run {up} when the login works again", up=UP),
            is_warning=True,
            separator=". ",
        )
