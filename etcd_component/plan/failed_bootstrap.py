"""Recorded founding members of a bootstrap that failed, and instances that never joined. Pure."""

from collections.abc import Mapping
from dataclasses import replace

from etcd_component.model import Cluster
from etcd_component.shared.operations.operations import Operation
from etcd_component.state.records.cluster import ClusterRecord


def founders_changed(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Whether the inventory has other founding members than recorded, and none has joined."""
    recorded = previous.founders
    return bool(recorded) and not previous.is_formed and recorded != cluster.founders


def unjoined(previous: ClusterRecord, cluster: Cluster) -> tuple[str, Mapping[str, str]]:
    """Founding members that never joined, and instances that were tried and moved or deleted.

    The cluster may list them under another peer URL. Returns the member that removes them from the
    cluster, and those URLs by instance.
    """
    recorded = previous.founders
    declared = {instance.name: instance for instance in cluster.instances}
    joined = [voter for voter in cluster.voters if voter.name in previous.members]
    if not joined or not recorded:
        return "", {}
    founder_urls = dict(founder.split("=", 1) for founder in recorded)
    urls = {}
    for state in previous.instances.values():
        name, model = state.name, declared.get(state.name)
        if state.is_member or (model is not None and model.lost):
            continue
        url = founder_urls.get(name)
        was_installed = state.is_claimed or Operation.DESTROY in previous.under_way
        if url is None and model is not None and was_installed and state.address:
            url = replace(model, node=replace(model.node, address=state.address)).peer_url
        if url is None and model is None and _may_have_joined(previous, cluster, name):
            url = state.declared_peer_url or None
        if url is not None and (model is None or model.peer_url != url):
            urls[name] = url
    return joined[0].name, urls


def _may_have_joined(previous: ClusterRecord, cluster: Cluster, name: str) -> bool:
    """Whether an interrupted join or destroy may have left a member, which no restore drops."""
    restore = cluster.settings.restore
    recorded = previous.of(name)
    if recorded.lost or (restore and restore.number > previous.restored):
        return False
    is_prepared = None not in (recorded.binary, recorded.revoked, recorded.config)
    return is_prepared or Operation.DESTROY in previous.under_way
