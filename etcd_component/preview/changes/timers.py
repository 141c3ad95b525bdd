"""Backups and defragmentation by rule that are turned on, off, or get other settings."""

from collections.abc import Iterator, Mapping
from typing import Any

from etcd_component.model import Cluster
from etcd_component.model.words import join_words
from etcd_component.plan import ca_renewal
from etcd_component.plan.backup_first import is_due
from etcd_component.render import desired_state
from etcd_component.state.records.cluster import ClusterRecord


def backup_first(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """A sentence if a backup is taken before everything else."""
    if is_due(previous, cluster) and not ca_renewal.has_expired(previous):
        yield "a backup is taken first"


def changes(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """Sentences about the backups and the rule of an existing cluster, if they change."""
    before, after = previous.declared, desired_state.cluster_document(cluster)
    yield from _left_on_nodes(previous, cluster)
    yield from _backups(before.get("backup") or {}, after["backup"])
    yield from _defrag(before.get("defrag") or {}, after.get("defrag") or {})


def _left_on_nodes(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """A sentence if voters are lost or removed that keep backups in a directory."""
    targets = (previous.declared.get("backup") or {}).get("targets", {})
    staying = {each.name for each in cluster.present}
    gone = (previous.of(name) for name in previous.members if name not in staying)
    names = [each.name for each in gone if not (each.is_learner or each.is_removed_as_lost)]
    if names and any(target["kind"] == "directory" for target in targets.values()):
        nodes = join_words(sorted(names))
        yield f"backups on the disks of {nodes} are no longer available for a restore"


def _backups(before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[str]:
    names = [name for name in after if after[name] != before.get(name)]
    if after and not before:
        yield f"backups are turned on (to {join_words([*after['targets']])})"
    elif before and not after:
        yield "backups are turned off; those in the targets are kept"
    elif names:
        yield f"backups get other settings ({join_words(names)})"
        if before.get("recipients") and not after["recipients"]:
            yield "new backups are no longer encrypted"


def _defrag(before: Mapping[str, Any], after: Mapping[str, Any]) -> Iterator[str]:
    names = [name for name in after if after[name] != before.get(name)]
    if after and not before:
        window = f" ({after['window']} {after['time_zone']})" if after["window"] else ""
        yield f"defragmentation by rule is turned on{window}"
    elif before and not after:
        yield "defragmentation by rule is turned off"
    elif names:
        yield f"defragmentation gets other settings ({join_words(names)})"
    if "compact" in names and after["compact"]:
        yield "all history is dropped whenever it fills the quota"
