"""Decode the values that a state shows to those who work with its stack."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from etcd_component.model import resource_types, stored_servers
from etcd_component.state import steps
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.values import is_secret, reveal

_LOGINS: Final = (steps.CONNECTION, stored_servers.OUTPUT)
"""The properties with SSH logins. They are encrypted, but messages name their users and hosts."""
_COMPONENTS: Final = (resource_types.CLUSTER, resource_types.MONITOR)


def texts(state: LastUpdate) -> Iterator[str]:
    """Yield each plain value of the resources, and each value in our own SSH logins."""
    for resource in state.exported.values():
        is_ours = any(kind in resource["urn"] for kind in _COMPONENTS)
        for side in ("inputs", "outputs"):
            for name, value in (resource.get(side) or {}).items():
                yield from _plain_texts(reveal(value) if is_ours and name in _LOGINS else value)


def _plain_texts(value: Any) -> Iterator[str]:
    if is_secret(value):
        return
    if isinstance(value, Mapping | list):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from _plain_texts(item)
    elif value is not None:
        yield str(value)
