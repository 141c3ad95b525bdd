"""Decode the members whose clients' connections are still to be closed.

`Pki` records the number of an update before its steps, and the cluster records it again at its end.
"""

from collections.abc import Sequence

from etcd_component.model import resource_types
from etcd_component.state.last_update import LastUpdate
from etcd_component.state.records.disconnects import UNTRIED, Disconnects


def read(state: LastUpdate, cluster: str, present: Sequence[str]) -> Disconnects:
    """Return what the last update left pending. If it was interrupted, that is all of `present`."""
    begun = int(state.output(resource_types.PKI, cluster, "disconnects") or 0)
    left = state.output(resource_types.CLUSTER, cluster, "disconnects") or {}
    if begun > (number := int(left.get("number", 0))):
        return Disconnects(begun, dict.fromkeys(present, UNTRIED))
    pending = left.get("pending", {})
    return Disconnects(number, {name: int(pending[name]) for name in present if name in pending})
