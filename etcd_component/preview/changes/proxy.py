"""A proxy that is set, changed or removed."""

from collections.abc import Iterator

from etcd_component.model import Cluster
from etcd_component.state.records.cluster import ClusterRecord


def changes(previous: ClusterRecord, cluster: Cluster) -> Iterator[str]:
    """Sentences about the proxy of an existing cluster, if it changes."""
    before, settings = previous.proxy, cluster.settings
    if not settings.proxy:
        if before:
            yield "downloads and S3 no longer use a proxy"
    elif before.get("url") != settings.proxy:
        yield f"downloads and S3 use {'another' if before else 'a'} proxy"
    else:
        if tuple(before["exempt"]) != settings.no_proxy:
            yield "other hosts are exempt from the proxy"
        if previous.proxy_login not in {None, settings.proxy_login or ""}:
            yield "the login for the proxy changes"
