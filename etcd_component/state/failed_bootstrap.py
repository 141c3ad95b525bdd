"""Recorded founding members of a bootstrap that failed, and instances that never joined. Pure."""

from collections.abc import Mapping
from dataclasses import replace

from etcd_component.model import Cluster, resource_names, resource_types
from etcd_component.model.resource_names import Step
from etcd_component.state.last_update import LastUpdate


def founders_changed(previous: LastUpdate, cluster: Cluster) -> bool:
    """Whether the inventory has other founding members than recorded, and none has joined."""
    recorded = previous.stashed(resource_names.record(cluster.name, "bootstrap"))
    return (
        bool(recorded) and not previous.is_formed(cluster.name) and recorded[1:] != cluster.founders
    )


def unjoined(previous: LastUpdate, cluster: Cluster) -> tuple[str, Mapping[str, str]]:
    """Founding members that never joined, and instances that were tried and moved or deleted.

    The cluster may list them under another peer URL. Returns the member that removes them from the
    cluster, and those URLs by instance.
    """
    recorded = previous.stashed(resource_names.record(cluster.name, "bootstrap"))
    declared = {instance.name: instance for instance in cluster.instances}
    joined = [voter for voter in cluster.voters if voter.name in previous.members(cluster.name)]
    if not joined or not recorded:
        return "", {}
    founder_urls = dict(founder.split("=", 1) for founder in recorded[1:])
    urls = {}
    for state in previous.of_cluster(cluster.name):
        name, model = state.name, declared.get(state.name)
        if state.joined or (model is not None and model.lost):
            continue
        url = founder_urls.get(name)
        was_installed = state.contacted or previous.is_partly_destroyed(cluster.name)
        if url is None and model is not None and was_installed and state.address:
            url = replace(model, node=replace(model.node, address=state.address)).peer_url
        if url is None and model is None and _may_have_joined(previous, cluster, name):
            url = previous.text_output(resource_types.INSTANCE, name, "peer_url") or None
        if url is not None and (model is None or model.peer_url != url):
            urls[name] = url
    return joined[0].name, urls


def _may_have_joined(previous: LastUpdate, cluster: Cluster, name: str) -> bool:
    """Whether an interrupted join or destroy may have left a member, which no restore drops."""
    restore = cluster.settings.restore
    restored, _ = previous.last_restore(cluster.name)
    if previous.instances[name].lost or (restore and restore.number > restored):
        return False
    needed: tuple[Step, ...] = ("binary", "tls", "config")
    is_prepared = all(previous.step(name, step) for step in needed)
    return is_prepared or previous.is_partly_destroyed(cluster.name)
