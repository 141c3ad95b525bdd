"""Sentences on the zones that change, and on a transfer of the leadership."""

from collections.abc import Iterator

from etcd_component.advice.text import Text
from etcd_component.inventory.arguments.assumptions import has_placeholder
from etcd_component.model import Cluster
from etcd_component.model.zones import Zones
from etcd_component.plan.types import ClusterPlan
from etcd_component.text.words import join_words


def changes(plan: ClusterPlan) -> Iterator[str]:
    """Name the zones of a running cluster that change."""
    zones, reassigned = Zones.from_cluster(plan.cluster), plan.zones.reassigned
    for zone in (*zones.names(reassigned), None):
        if names := zones.instances_in(zone, reassigned):
            yield (
                f"{join_words(names)} {'are' if names[1:] else 'is'} now in {_describe_zone(zone)}"
            )
    if plan.zones.changes_leader_zone:
        yield f"leader transfers now prefer {_describe_zone(zones.leader)}"


def _describe_zone(zone: str | None) -> str:
    if has_placeholder(zone):
        return "a zone that is not known yet"
    return f"zone {zone}" if zone else "no zone"


def announce_leader_transfer(
    cluster: Cluster, leader: str, *, only_with_changes: bool = False
) -> str:
    """Return a sentence if the update will take the leadership from `leader`; else "".

    With `only_with_changes`, the sentence says that an update without changes leaves the leader as
    it is.
    """
    preferred = Zones.from_cluster(cluster).preferred_leaders(each.name for each in cluster.voters)
    if not leader or not preferred or leader in preferred:
        return ""
    if only_with_changes:
        return Text(
            "Cluster {name}: {leader} is the leader, outside zone {leader_zone}. With a plan or"
            " --expect-no-changes, an update that changes nothing leaves it there; a plain"
            " {pulumi:up} hands over.",
            name=cluster.name,
            leader=leader,
            leader_zone=cluster.settings.leader_zone,
        )
    return (
        f"Cluster {cluster.name}: {leader} is the leader; the update hands over to a voter in zone"
        f" {cluster.settings.leader_zone}, if one is healthy."
    )
