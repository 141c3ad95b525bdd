"""The voters that the nodes prefer in leader transfers, and the nodes whose list is outdated.

Users often change `etcd_leader_zone` because a zone is down. An outdated preference harms no data,
so the update skips a machine that is down, which keeps its preference until a later update.
"""

from collections.abc import Iterator

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import UP, Remedy
from etcd_component.model import Cluster
from etcd_component.model.zones import Zones
from etcd_component.plan.settings.types import ZonesPlan
from etcd_component.plan.types import ClusterPlan
from etcd_component.state.records.cluster import ClusterRecord
from etcd_component.text.words import join_words


def build_plan(previous: ClusterRecord, cluster: Cluster) -> ZonesPlan:
    """Compare the declared zones with the recorded ones, and with each node's preference."""
    before, after = previous.zones, Zones.from_cluster(cluster)
    preferred = after.preferred_leaders(each.name for each in cluster.instances if not each.learner)
    wanted = preferred if cluster.settings.leader_zone else None
    applied = (previous.instance(each.name) for each in cluster.present)
    return ZonesPlan(
        reassigned=tuple(
            each.name for each in cluster.present if each.zone != before.by_instance.get(each.name)
        ),
        changes_leader_zone=before.leader != after.leader,
        preferred_leaders=tuple(preferred),
        outdated_nodes=frozenset(each.name for each in applied if each.preferred_leaders != wanted),
    )


def warn_of_unreached_members(plan: ClusterPlan) -> Iterator[Message]:
    """Warn of the machines that keep their former preference, because they are down."""
    if missed := [each.name for each in plan.cluster.instances if each.keeps_preference]:
        yield Message.warning(
            plan.place,
            Coded(
                "leader-preference-not-delivered",
                "without a working login, {names} will not learn which voters to prefer as leader",
                names=join_words(missed),
            ),
            Remedy("run {up} when the login works again", up=UP),
        )
