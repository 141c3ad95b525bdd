"""The scopes of Patroni that a restore concerns, and those whose election it is expected to block.

The node decides that when all members have stopped (`shared/restore/patroni_keys.py`).
"""

from etcd_component.model import Cluster, Restore


def declared_scopes(cluster: Cluster) -> list[str]:
    """Return the prefixes of the clients of kind `patroni`."""
    keys = {*cluster.settings.patroni_prefixes}
    return sorted(key for key in keys if key.startswith("/") and key[1:].endswith("/"))


def known_prefixes(cluster: Cluster, wanted: Restore) -> list[str]:
    """Return the prefixes of the scopes that were found, and of the other declared ones.

    The search may have missed a scope, because nodes are new or the source is too large to inspect.
    """
    declared = declared_scopes(cluster)
    unseen = (key for key in declared if not any(each.startswith(key) for each in wanted.scopes))
    return sorted([*wanted.scopes, *unseen])


def expected_blocks(cluster: Cluster, wanted: Restore) -> list[str]:
    """Return the prefixes of the scopes whose current keys were not found on most voters."""
    if wanted.current_scopes is None:
        return known_prefixes(cluster, wanted)
    return [each for each in wanted.scopes if each not in wanted.current_scopes]
