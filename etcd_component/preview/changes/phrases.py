"""Formatting of instance names for the sentences of a preview."""

from collections.abc import Iterable

from etcd_component.model import Instance


def names_with_addresses(instances: Iterable[Instance]) -> list[str]:
    """Return the name of each instance with its address, such as `etcd-1 (10.0.0.1)`."""
    return [f"{instance.name} ({instance.node.address})" for instance in instances]
