"""Machines that a restore leaves behind: the warning, and the conditions of their return. Pure."""

from collections.abc import Iterator

from etcd_component.model import Cluster
from etcd_component.model.errors import ConfigurationError
from etcd_component.model.words import join_words
from etcd_component.state.command_options import option
from etcd_component.state.last_update import LastUpdate


def warnings(previous: LastUpdate, cluster: Cluster) -> Iterator[str]:
    """What the operator must do about the lost members of a cluster that is being restored."""
    members = {member.name for member in previous.of_cluster(cluster.name) if member.joined}
    lost = [
        f"{instance.name} ({instance.node.address})"
        for instance in cluster.instances
        if instance.lost and instance.name in members
    ]
    if lost:
        yield (
            f"YOU MUST FENCE {join_words(lost)}: keep lost machines powered off or away from"
            " clients, because one that returns serves the former data with the same credentials"
            " unless it reaches a former peer in the restored cluster (docs/fencing.md)"
        )


def refusals(previous: LastUpdate, cluster: Cluster, restored: int) -> Iterator[ConfigurationError]:
    """An error if members that were lost during restore `restored` would return with their data."""

    def applied(name: str, flag: str) -> int:
        return int(option(previous.step(name, "member"), flag) or 0)

    members = [member.name for member in previous.of_cluster(cluster.name) if member.joined]
    current = [name for name in members if applied(name, "--restored") >= restored]
    present = [instance for instance in cluster.instances if not instance.lost]
    returning = [
        instance
        for instance in present
        if instance.name in members
        and instance.name not in current
        and previous.step(instance.name, "lost")
    ]
    edits = [
        f"{instance.node.address}: {{ etcd_seq: {instance.seq}, etcd_rejoin: {used + 1} }}"
        for instance in returning
        if instance.rejoin <= (used := applied(instance.name, "--rejoin"))
    ]
    fixes = [f"set {join_words(edits)}"] if edits else []
    if returning and current and not any(instance.name in current for instance in present):
        fixes.append(f"keep {join_words(current)} in the inventory until the rejoin is done")
    if fixes:
        yield ConfigurationError(
            f"cluster {cluster.name}",
            f"{join_words([instance.name for instance in returning])} missed restore {restored},"
            " and cannot return with the former data; reverting the edit does not undo a restore",
            f"to rejoin with the restored data, {', and '.join(fixes)} (a copy of the former data"
            " is kept); or put etcd_lost: true back",
        )
