"""Which voters the nodes prefer in handovers, and which nodes are yet to learn that. Pure.

The leader's zone is often changed because a zone is down. An outdated preference harms no data, so
a machine that is down keeps it until an update reaches it.
"""

from collections.abc import Iterator

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text
from etcd_component.model import Cluster, Instance
from etcd_component.model.words import join_words
from etcd_component.model.zones import Zones
from etcd_component.state.records.cluster import ClusterRecord


def names(cluster: Cluster) -> list[str]:
    """With the lost ones, so that marking one as lost changes nothing on the other machines."""
    return Zones.of(cluster).preferred(each.name for each in cluster.instances if not each.learner)


def is_outdated(previous: ClusterRecord, cluster: Cluster, instance: Instance) -> bool:
    """Whether the update writes or removes the preference on its node."""
    desired = names(cluster) if cluster.settings.leader_zone else None
    return previous.of(instance.name).preferred_leaders != desired


def warnings(cluster: Cluster) -> Iterator[str]:
    """What the update does not do for the machines that are down."""
    if missed := [each.name for each in cluster.instances if each.keeps_preference]:
        yield Text(
            "cluster {cluster}: without a working login, {names} will not learn which voters to"
            " prefer as leader. {fix}",
            cluster=cluster.name,
            names=join_words(missed),
            fix=Remedy("Run {up} when the login works again", up=UP),
        )
