"""Whether an update takes TLS versions or cipher suites away from clients."""

from collections.abc import Mapping
from typing import Any, Final

from etcd_component.model import Cluster
from etcd_component.render import yaml_text
from etcd_component.state.records.cluster import ClusterRecord

_MIN, _MAX, _SUITES = "tls-min-version", "tls-max-version", "cipher-suites"
_OLDEST, _NEWEST = "TLS1.2", "TLS1.3"
_VERSIONS: Final = (_OLDEST, _NEWEST)


def are_set(cluster: Cluster) -> bool:
    """Return whether the cluster limits its TLS versions or cipher suites."""
    return not cluster.settings.options.keys().isdisjoint((_MIN, _MAX, _SUITES))


def are_narrowed(previous: ClusterRecord, cluster: Cluster) -> bool:
    """Return whether a handshake that members accept now may fail with the new options."""
    new = cluster.settings.options
    if not are_set(cluster):
        return False
    configs = (
        each.etcd_config for each in previous.instances.values() if not each.is_removed_as_lost
    )
    return any(_is_narrower(yaml_text.load(config), new) for config in configs if config)


def _is_narrower(old: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    if _versions(old) - _versions(new):
        return True
    # Only TLS 1.2 has a choice of suites, so compare them only if it was allowed. Without a list,
    # etcd accepts Go's defaults, so a first list counts as narrower.
    if _OLDEST not in _versions(old) or not new.get(_SUITES):
        return False
    return not old.get(_SUITES) or not {*old[_SUITES]} <= {*new[_SUITES]}


def _versions(options: Mapping[str, Any]) -> set[str]:
    lowest, highest = options.get(_MIN) or _OLDEST, options.get(_MAX) or _NEWEST
    return {version for version in _VERSIONS if lowest <= version <= highest}
