"""Defragmentation by rule that is turned on, off, or gets another rule."""

from collections.abc import Iterator

from etcd_component.model import Cluster
from etcd_component.model.words import join_words
from etcd_component.plan.access import recorded
from etcd_component.render import desired_state
from etcd_component.state.last_update import LastUpdate


def changes(previous: LastUpdate, cluster: Cluster) -> Iterator[str]:
    """A sentence about the rule of an existing cluster, if it changes."""
    before = recorded(previous, cluster).get("defrag") or {}
    after = desired_state.cluster_document(cluster).get("defrag") or {}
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
